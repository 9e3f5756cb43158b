# Turns fila.yaml or keda.yaml into a manifest without TLS and tokens, in which every pod that can connect is an admin:
#
#   sed -f docker/kubernetes/without-tls.sed docker/kubernetes/fila.yaml
/  # TLS$/d
s/# without TLS: //
s/, scheme: HTTPS//
s|url: https:|url: http:|
