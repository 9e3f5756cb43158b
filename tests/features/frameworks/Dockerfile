# What the tests of Django and FastAPI run on. Debian 12's Python is too old for Django 6, which only experimental has.
FROM debian:trixie-slim
ENV DEBIAN_FRONTEND=noninteractive
RUN apt-get -qq update && \
    mkdir -p /etc/postgresql-common && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf && \
    apt-get -qq install --no-install-recommends -o Dpkg::Options::=--force-confold postgresql tzdata \
      python3-grpcio python3-protobuf python3-psycopg python3-psycopg-pool python3-asgiref python3-sqlparse \
      python3-fastapi python3-uvicorn python3-httpx >/dev/null && \
# These are pure Python, and each Django gets a folder for PYTHONPATH. One day, Django 6 will move to unstable.
    mirror=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p) && \
    printf 'deb %s %s main\n' "$mirror" unstable "$mirror" experimental >/etc/apt/sources.list.d/django.list && \
# 77 skips the tests: not every mirror has these two.
    { apt-get -qq update || exit 77; } && mkdir /tmp/debs && cd /tmp/debs && \
    unpack() { folder=$1; shift; apt-get -qq -o APT::Sandbox::User=root download "$@" && for deb in *.deb; do dpkg-deb -x "$deb" root; done && \
      mv root/usr/lib/python3/dist-packages "$folder" && rm -r ./*; } && \
    { unpack /opt/django python3-django/experimental python3-asgiref/unstable || \
      unpack /opt/django python3-django/unstable python3-asgiref/unstable; } && \
    unpack /opt/backport python3-django/unstable python3-django-tasks/unstable python3-django-stubs-ext/unstable && \
    rm -r /var/lib/apt/lists/*
