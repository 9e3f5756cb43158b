#!/usr/bin/python3
"""Writes the generated pages in docs/reference. Needs a build."""

import argparse
import pathlib

import reference


def main() -> None:
    generators = reference.generators()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pages", nargs="*", metavar="PAGE", help=f"write only these, of {', '.join(generators)}")
    parser.add_argument("--programs", type=pathlib.Path, default=reference.TOP / "build/release/bin",
                        help="the folder with fila and filad; default: build/release/bin")
    arguments = parser.parse_args()
    for page in arguments.pages or generators:
        if page not in generators:
            parser.error(f"{page} is not one of {', '.join(generators)}")
        text = reference.page_text(generators[page], arguments.programs.resolve())
        (reference.FOLDER / page).write_text(text, encoding="utf-8")
        print(f"wrote docs/reference/{page}")


if __name__ == "__main__":
    main()
