"""Traceparents that are valid, but that a strict or old parser drops."""


def unusual_contexts(ids):
    """`ids` is TRACE-SPAN. Flag 01 means sampled, 02 means a random trace id, and the others have no meaning yet."""
    return [*(f"00-{ids}-{flags}" for flags in ("02", "03", "09", "fe", "ff")),
            f"01-{ids}-03", f"01-{ids}-02-more", f"fe-{ids}-ff-more-and more"]
