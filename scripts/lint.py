#!/usr/bin/python3
"""Runs clang-tidy, shellcheck, flake8, mypy, eslint, tsc, gofmt and go vet.

Without arguments, it checks every source file that tests/structure/unlinted.txt does not list. The types of tests
in Python and JavaScript are not checked. A JavaScript file is for browsers if it ends in .js, and otherwise for Node.
clang-tidy needs a built tree, for the compiler's flags and the generated headers. It does not check again what has
passed with the same input; ~/.cache/fila/clang-tidy remembers that.
"""

import argparse
import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from typing import Callable, Iterable

sys.path.append(f"{sys.path[0]}/../tests")

from harness import TOP, Failed, Skipped, need_go, run  # noqa: E402

UNLINTED = TOP / "tests/structure/unlinted.txt"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "fila")
GENERATED = re.compile(r"_pb2(_grpc)?\.pyi?$|\.pb\.go$|^client/typescript/dist/")
LANGUAGES = {".cc": "c++", ".h": "c++", ".sh": "shell", ".py": "python", ".pyi": "python", ".js": "js", ".mjs": "js",
             ".cjs": "js", ".ts": "typescript", ".go": "go"}
ESLINT = ("eslint", "--format=unix", "--no-eslintrc", "--config=.eslintrc.json")
TSC_FOR_JAVASCRIPT = {"allowJs": True, "checkJs": True, "noEmit": True, "strict": True, "skipDefaultLibCheck": True,
                      "useUnknownInCatchVariables": False, "target": "es2022", "module": "es2022",
                      "moduleResolution": "node"}
ENTRY_POINT = re.compile(r"\bmain\(|LLVMFuzzerTestOneInput")

Flags = tuple[str, ...]


def problems_of(command: list[str], folder: str = ".") -> str:
    """What the command prints if it fails; otherwise nothing."""
    # Only Debian's own Node looks for modules where Debian keeps ESLint's.
    done = subprocess.run(command, env={**os.environ, "NODE_PATH": "/usr/share/nodejs"}, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False, cwd=folder)
    return "" if done.returncode == 0 else done.stdout or f"{command[0]} ended with {done.returncode}\n"


def all_files() -> list[pathlib.Path]:
    """The files that git tracks or would add. Outside a clone, all except those that building and running leave."""
    if (TOP / ".git").exists() and shutil.which("git"):
        listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], text=True)
        return [pathlib.Path(name) for name in listed.split("\0") if os.path.isfile(name)]
    found = []
    for folder, folders, names in os.walk("."):
        left_out = {".git", ".cache", "build"} | ({"data"} if folder == "." else set())
        folders[:] = [name for name in folders if name not in left_out]
        found += [pathlib.Path(folder, name) for name in names]
    return found


@functools.cache
def old_files() -> set[str]:
    return set(UNLINTED.read_text().splitlines())


def is_test(path: pathlib.Path) -> bool:
    return "tests" in path.parts


def language_of(path: pathlib.Path) -> str:
    if path.name.endswith(".d.ts"):
        return "declarations"
    if path.suffix:
        return LANGUAGES.get(path.suffix, "")
    with path.open("rb") as file:
        interpreter = re.match(rb"#!.*\b(python|(?:ba)?sh\b)", file.readline(100))
    return "" if not interpreter else "python" if interpreter[1] == b"python" else "shell"


def compiler_flags(build: pathlib.Path) -> dict[pathlib.Path, Flags]:
    """The definitions and include paths of each source file of the build, also of those inside unity files."""
    flags = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"].replace(" -isystem ", " -isystem"))
        source = pathlib.Path(entry["file"])
        is_unity = source.parent.name == "Unity"
        for name in re.findall(r'#include "(.*)"', source.read_text()) if is_unity else [source]:
            flags[pathlib.Path(name).resolve()] = tuple(
                word for word in words if word.startswith(("-D", "-I", "-isystem", "-std=")))
    return flags


def nearest_flags(path: pathlib.Path, flags: dict[pathlib.Path, Flags]) -> Flags:
    """The flags of the closest file that the build compiles, because it leaves out headers and some other files.

    That file may need fewer libraries, so all include paths of the build are added.
    """
    nearest = max(flags, key=lambda known: len(pathlib.Path(os.path.commonpath([known, path])).parts))
    includes = sorted({word for words in flags.values() for word in words if word.startswith(("-I", "-isystem"))})
    return tuple(dict.fromkeys([*flags[nearest], *includes]))


def tidy_input(paths: list[pathlib.Path], flags: Flags) -> str | None:
    """A hash of all that clang-tidy's verdict depends on, the same in every clone. None if an include is missing."""
    listed = subprocess.run(["c++", "-xc++", "-M", "-MTunit", *flags, "-"], capture_output=True, text=True, check=False,
                            input="".join(f'#include "{path}"\n' for path in paths))
    if listed.returncode != 0:
        return None
    names = [name.replace("\\ ", " ") for name in re.findall(r"(?:\\ |[^\s\\])+", listed.stdout)[1:]]
    names += [__file__, ".clang-tidy", str(shutil.which("clang-tidy"))]
    if not all(map(os.path.isfile, names)):
        return None
    digest = hashlib.sha256(repr((paths, flags)).replace(str(TOP), "").encode())
    for name in names:
        digest.update(hash_of(name))
    return digest.hexdigest()


@functools.cache
def hash_of(name: str) -> bytes:
    return hashlib.sha256(pathlib.Path(name).read_bytes()).digest()


def tidy_unless_passed(paths: list[pathlib.Path], flags: Flags) -> str:
    key, passed = tidy_input(paths, flags), CACHE / "clang-tidy"
    if key and (passed / key).exists():
        return ""
    found = tidy_together(paths, flags)
    if key and not found:
        passed.mkdir(parents=True, exist_ok=True)
        (passed / key).touch()
    return found


def tidy_together(paths: list[pathlib.Path], flags: Flags) -> str:
    """Checks the files as one, because nearly all the time goes into the libraries' headers."""
    with tempfile.NamedTemporaryFile("w", prefix="fila-lint-", suffix=".cc") as unit:
        unit.write("".join(f'#include "{path}"\n' for path in paths))
        unit.flush()
        ours = "|".join(re.sub(r"[^\w/-]", ".", str(path)) for path in paths)
        found = problems_of(["clang-tidy", "--quiet", f"--config-file={TOP}/.clang-tidy", f"--header-filter=^({ours})$",
                             unit.name, "--", "-w", *flags])
    if len(paths) > 1 and "clang-diagnostic-error" in found:  # perhaps two files use one name
        return "".join(tidy_together([path], flags) for path in paths)
    return found


def layer_of(path: pathlib.Path) -> pathlib.Path:
    """The folder whose files are checked together. In the server and the simulator, it includes its subfolders."""
    if not path.is_relative_to(TOP / "server") and not path.is_relative_to(TOP / "tests/simulation"):
        return path.parent
    return next(folder for folder in path.parents if (folder / "CMakeLists.txt").exists())


def clang_tidy(paths: list[pathlib.Path], build: pathlib.Path) -> str:
    if not (build / "compile_commands.json").exists():
        return f"{build} is not built; ./run-tests.sh --quick builds it\n"
    flags = compiler_flags(build)
    groups = collections.defaultdict(list)
    for path in (relative.resolve() for relative in paths):
        is_program = path.suffix == ".cc" and ENTRY_POINT.search(path.read_text())
        groups[path if is_program else layer_of(path), nearest_flags(path, flags)].append(path)
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return "".join(pool.map(tidy_unless_passed, groups.values(), [key[1] for key in groups]))


def mypy(paths: list[pathlib.Path]) -> str:
    """Scripts one by one, because those in different folders can have the same name. The package has its own rules."""
    command = ["/usr/bin/python3", "-m", "mypy", "--follow-imports=silent", "--cache-dir=.cache/mypy"]
    package = [str(path) for path in paths if path.is_relative_to("client/python")]
    found = problems_of([*command, "--config-file=client/python/pyproject.toml", *package]) if package else ""
    return found + "".join(problems_of([*command, "--disallow-untyped-defs", "--ignore-missing-imports", str(path)])
                           for path in paths if str(path) not in package)


def typescript(_: list[pathlib.Path]) -> str:
    """The whole package, with tsc --strict. Debian's ESLint can't read types, so it gets the code without them."""
    os.makedirs("build", exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="compiled-typescript-", dir="build") as folder:  # ESLint stays in the tree
        built = f"{folder}/node_modules/fila/dist"
        # Without Node's types, so that this fails if the entry for other runtimes needs anything of Node.
        portable = ["--noEmit", "--strict", "--skipLibCheck", "--target", "es2020", "--lib", "es2022,dom",
                    "--typeRoots", f"{folder}/none", "client/typescript/src/fetch.ts"]
        return (problems_of(["client/typescript/build.sh", folder]) or problems_of(["tsc", *portable])
                or problems_of([*ESLINT, "--env=node", shutil.copytree(f"{built}/web", f"{folder}/src")])
                or outdated_typescript(built))


def outdated_typescript(built: str) -> str:
    """The compiled package is committed, so that npm can install it without a compiler."""
    own, top = (pathlib.Path(folder, "package.json").read_text() for folder in ("client/typescript", "."))
    if re.sub(r'  "//": .*\n', "", top, count=1).replace("client/typescript/", "") != own:
        found = "package.json differs from client/typescript/package.json\n"
    elif subprocess.check_output(["tsc", "--version"], text=True).startswith("Version 4.8."):
        found = problems_of(["diff", "--recursive", "--brief", built, "client/typescript/dist"])
    else:
        raise Skipped("the source passes, but only the tsc 4.8 of Debian 12 can reproduce client/typescript/dist")
    return found and found + "run client/typescript/build.sh --update, with the tsc of Debian 12\n"


def javascript_types(suffixes: tuple[str, ...], folder: str, options: dict[str, object]) -> str:
    """Checks a copy in `folder` of all source with these suffixes, because a change can break those who import it."""
    paths = [path for path in all_files() if path.name.endswith(suffixes) and not is_test(path)
             and not GENERATED.search(str(path))]
    for path in paths:
        copy = pathlib.Path(folder, path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(("// @ts-nocheck\n" if str(path) in old_files() else "") + path.read_text())
    project = {"compilerOptions": TSC_FOR_JAVASCRIPT | options, "files": list(map(str, paths))}
    pathlib.Path(folder, "tsconfig.json").write_text(json.dumps(project))
    return problems_of(["tsc"], folder)


def browser_types(_: list[pathlib.Path]) -> str:
    with tempfile.TemporaryDirectory(prefix="fila-lint-") as folder:
        # The sandbox serves the modules of the node's page one level above its own.
        return javascript_types((".js", ".d.ts"), folder, {
            "lib": ["es2022", "dom", "dom.iterable"], "types": [], "rootDirs": ["server/web/page", "client/sandbox"]})


def node_types(_: list[pathlib.Path]) -> str:
    with tempfile.TemporaryDirectory(prefix="fila-lint-") as folder:
        return (problems_of(["client/typescript/build.sh", folder])  # it brings Node's types
                or javascript_types((".mjs", ".cjs"), folder,
                                    {"lib": ["es2022"], "types": ["node"], "skipLibCheck": True}))


def gofmt(paths: list[pathlib.Path]) -> str:
    done = subprocess.run(["gofmt", "-l", *paths], capture_output=True, text=True, check=False)
    return done.stderr + "".join(f"{name}: gofmt would change it\n" for name in done.stdout.splitlines())


def go_modules(paths: list[pathlib.Path]) -> dict[pathlib.Path, list[pathlib.Path]]:
    """What to vet in each module: the files' packages. A file in no module is a program on our library."""
    modules = collections.defaultdict(set)
    for path in paths:
        module = next((folder for folder in path.parents if (folder / "go.mod").exists()), None)
        modules[module or pathlib.Path("client/go")].add(path.parent if module else path)
    return {module: sorted(targets) for module, targets in modules.items()}


def go_vet(module: pathlib.Path, targets: list[pathlib.Path]) -> str:
    command = [need_go(module), "vet", "-C", str(module)]
    packages = [str(TOP / target) for target in targets if target.is_dir()]
    programs = [[str(TOP / target)] for target in targets if target.is_file()]
    found = "".join(problems_of([*command, *names]) for names in [packages, *programs] if names)
    # Vet takes whole packages, and these can have old files too. It heads the findings of each with a "#".
    return "".join(line for line in found.splitlines(keepends=True) if not line.startswith("#")
                   and os.path.normpath(module / line.partition(":")[0]) not in old_files())


def with_files(*command: str) -> Callable[[list[pathlib.Path]], str]:
    return lambda paths: problems_of([*command, *map(str, paths)])


def is_installed(linter: str) -> bool:
    if linter == "mypy":
        return os.path.exists("/usr/bin/python3") and not problems_of(["/usr/bin/python3", "-c", "import mypy"])
    return shutil.which("go" if linter == "vet" else linter) is not None


def lint(name: str, check: Callable[[list[pathlib.Path]], str], paths: list[pathlib.Path]) -> None:
    linter = name.partition("/")[0]
    if not is_installed(linter):
        raise Skipped(f"{linter} is not installed")
    if problems := check(paths):
        raise Failed(problems)


def new_files() -> Iterable[pathlib.Path]:
    return (path for path in sorted(all_files()) if str(path) not in old_files() and not GENERATED.search(str(path)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", nargs="*", type=pathlib.Path, help="check only these")
    parser.add_argument("--build", type=pathlib.Path, default=TOP / "build/release", help="default: build/release")
    parser.add_argument("--only", metavar="LINTER,…", default="", help="run only these linters")
    arguments = parser.parse_args()
    for path in arguments.files:
        if not path.is_file():
            parser.error(f"{path} is not a file")
    named = [pathlib.Path(os.path.relpath(path, TOP)) for path in arguments.files]
    build = arguments.build.resolve()
    os.chdir(TOP)
    files = collections.defaultdict(list)
    for path in named or new_files():
        files[language_of(path)].append(path)
    scripts = [path for path in files["js"] + files["declarations"] if not is_test(path)]
    linters = [
        ("shellcheck", with_files("shellcheck", "--format=gcc"), files["shell"]),
        ("flake8", with_files("flake8"), files["python"]),
        ("mypy", mypy, [path for path in files["python"] if not is_test(path)]),
        ("eslint", with_files(*ESLINT), files["js"]),
        ("tsc/package", typescript, files["typescript"]),
        ("tsc/browser", browser_types, [path for path in scripts if path.suffix in (".js", ".ts")]),
        ("tsc/node", node_types, [path for path in scripts if path.suffix in (".mjs", ".cjs")]),
        ("gofmt", gofmt, files["go"]),
        *((f"vet/{module}", functools.partial(go_vet, module), targets)
          for module, targets in go_modules(files["go"]).items()),
        ("clang-tidy", lambda paths: clang_tidy(paths, build), files["c++"]),
    ]
    return run({f"Lint.{name}": functools.partial(lint, name, check, paths) for name, check, paths in linters if paths},
               jobs=len(os.sched_getaffinity(0)), patterns=arguments.only.replace(",", " ").split())


if __name__ == "__main__":
    sys.exit(main())
