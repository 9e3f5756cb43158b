"""What the rounds of a row have given."""

import dataclasses

from .trial import Figures


@dataclasses.dataclass
class Result:
    own: list[Figures] = dataclasses.field(default_factory=list)  # by round
    other: list[Figures] = dataclasses.field(default_factory=list)  # of the build that it is compared with
    remark: str = ""
    problem: str = ""  # why figures are missing that should be there


def ratios_of(figure: str, ours: list[Figures], theirs: list[Figures]) -> list[float]:
    """Within each round, because a machine's speed drifts."""
    pairs = ((getattr(one, figure), getattr(other, figure)) for one, other in zip(ours, theirs))
    return [one / other for one, other in pairs if other]
