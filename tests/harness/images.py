"""Docker images that tests build once, and keep."""

import hashlib

from .basics import output_of
from .runner import need_image

BUILD_SECONDS_MAX = 1800


def image_from(name, release, dockerfile):
    """Returns the tag of the image that this text builds on that release of Debian. Skips the test without Docker."""
    need_image(release)
    tag = f"{name}:{hashlib.sha256(dockerfile.encode()).hexdigest()[:12]}"
    if not output_of("docker", "images", "--quiet", tag):
        output_of("docker", "build", "--force-rm", "--tag", tag, "-", input=dockerfile, seconds=BUILD_SECONDS_MAX)
    return tag
