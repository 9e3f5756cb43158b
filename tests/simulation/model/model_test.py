#!/usr/bin/python3
"""Checks voters.pml, the model of rule 20, with Spin. `--large` runs the searches that take longer instead."""

import re
import shutil
import subprocess
import sys
import tempfile
from functools import cache, partial
from pathlib import Path

sys.path.append(f"{sys.path[0]}/../..")

from harness import need, output_of, run

MODEL = Path(__file__).with_name("voters.pml")
BOUNDS = "NODES=4 FOUNDERS=3 EPOCHS=3 CHANGES=2"

SAFE = {
    "Rule.HoldsFromOneVoter": "FOUNDERS=1 REPLACING WRITES=1",
    "Rule.HoldsFromTwoVoters": "FOUNDERS=2 REPLACING WRITES=1",
    "Rule.HoldsFromThreeVoters": "FOUNDERS=3 REPLACING",
    "Rule.HoldsFromFourVoters": "FOUNDERS=4 REPLACING",
}
SAFE_AND_LARGE = {
    "Rule.HoldsFromThreeVotersWithAWrite": "FOUNDERS=3 REPLACING WRITES=1",
    "Rule.HoldsFromFourVotersWithAWrite": "FOUNDERS=4 REPLACING WRITES=1",
    "Rule.HoldsForFourEpochs": "FOUNDERS=2 REPLACING EPOCHS=4",
    "Rule.HoldsForThreeChanges": "REPLACING CHANGES=3",
    "Rule.HoldsForFiveNodes": "FOUNDERS=4 REPLACING NODES=5",
    **{f"HarmlessAlone.{switch}/{founders}": f"{switch} FOUNDERS={founders} FIRST_CLAIM_ONLY"
       for switch in ("COUNTS_AT_ONCE", "NO_BARRIER", "NO_NEW_QUORUM", "LEADS_WITHOUT_CONFIG")
       for founders in (1, 2, 3, 4)},
    "HarmlessAlone.BOTH_DISKS_PREPARE": "BOTH_DISKS_PREPARE REPLACING FIRST_CLAIM_ONLY",
}
LOSES_A_COMMIT = {
    "AConfigCountsAtOnceAndNeedsNoBarrier": "COUNTS_AT_ONCE NO_BARRIER FOUNDERS=2",
    "ANomineeKeepsItsFirstVoters": "KEEPS_VOTERS",
    "ANomineeKeepsTheSizeOfItsQuorum": "KEEPS_QUORUM",
    "AConfigChangesTwoNodes": "TWO_NODES",
    "AConfigFollowsOneThatIsInDoubt": "TWO_PENDING CHANGES=3",
    "ALaterConfigProvesNothing": "SUCCESSOR_IGNORED",
    "AConfigNeedsOnlyTheNewVoters": "NO_OLD_QUORUM",
    "AReplacedDiskStillElects": "OLD_DISK_PROMISES REPLACING",
}
WITNESSES = {
    "ALeaderCommitsTheChangesOfTwoOthers": "FIND_TWO_CHANGES",
    "OneOfTwoRivalConfigsIsCommitted": "FIND_RIVALS",
    "LatePromisesCountByTheVotersOfAHigherEpoch": "FIND_LATE_ELECTION",
    "ALeaderCommitsAfterItsSuccessor": "FIND_LATE_COMMIT",
    "ADiskIsReplaced": "FIND_REPLACEMENT",
}


@cache
def verifier(folder: str) -> str:
    shutil.copy(MODEL, folder)
    output_of(need("spin"), "-a", MODEL.name, cwd=folder)
    output_of(need("gcc"), "-O2", "-w", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c", cwd=folder)
    return f"{folder}/pan"


def search(folder: str, settings: str, *flags: str) -> str:
    """`settings` are words like NAME=2, or NAME for NAME=1. With -b, reaching the depth limit is an error."""
    variables = {name: value or "1" for name, value in re.findall(r"(\w+)=?(\d*)", f"{BOUNDS} {settings}")}
    for name in variables:
        assert f"READ({name})" in MODEL.read_text(), f"the model has no {name}"
    return subprocess.run([verifier(folder), "-b", "-n", "-w22", *flags], cwd=folder, env=variables, text=True,
                          stdout=subprocess.PIPE, check=True).stdout


def holds(folder: str, settings: str) -> str:
    report = search(folder, settings)
    assert "errors: 0" in report, search(folder, settings, "-S").partition("spin: trail ends")[0] + report
    assert "Full statespace search" in report and "Search not completed" not in report, report
    return str(re.findall(r"\S+ states, stored", report)[0])


def violates(folder: str, settings: str, word: str) -> None:
    """The search must end at an assertion that contains the word."""
    report = search(folder, settings)
    assert re.search(f"assertion violated.*{word}", report), report


def check_all(folder: str) -> int:
    patterns = [word for word in sys.argv[1:] if word != "--large"]
    if "--large" in sys.argv:
        return run({name: partial(holds, folder, how) for name, how in SAFE_AND_LARGE.items()}, patterns=patterns)
    return run({
        **{name: partial(holds, folder, how) for name, how in SAFE.items()},
        **{f"Weakened.{name}": partial(violates, folder, f"{how} FIRST_CLAIM_ONLY", "lost")
           for name, how in LOSES_A_COMMIT.items()},
        "Weakened.ALeaderLacksTheConfigOfItsVoters": partial(violates, folder, "LEADS_WITHOUT_CONFIG", "outdated"),
        **{f"Reached.{name}": partial(violates, folder, f"{how} REPLACING", how) for name, how in WITNESSES.items()},
    })


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        sys.exit(check_all(scratch))
