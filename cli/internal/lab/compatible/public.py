"""public.py FILE: runs the tests of a released file that use only the public API of the package.

The source of a test is its method, its fixtures, and every definition in the tests that these name,
directly or not. The test is left out if that source has a name that begins with an underscore and
is not its own, reads a message, matches LEAVE_OUT, or needs a variable TIDELOCK_* that is not set.
In the others, a pattern for an error is compared only if it is an error code.

ONLY_TESTS may name tests, one on each line. The results are lines of the Test Anything Protocol.
"""

import ast
import os
import re
import sys
import textwrap
import types
import unittest
from pathlib import Path
from typing import Any, Dict, Iterator, List, Optional, Set
from unittest import mock

FIXTURES = ["setUp", "asyncSetUp", "setUpClass", "tearDown", "asyncTearDown", "tearDownClass"]
PRIVATE = re.compile(r"(?<!\bself)(?<!\bos)\._[A-Za-z]\w*|from tidelock\S* import .*\b_\w+")
MESSAGE = re.compile(r"\.message\b")
UNSET = re.compile(r"^KeyError: '(TIDELOCK_\w+)'$", re.MULTILINE)
CODE = re.compile(r"[a-z_]+(?=$|\.\*)")


class Sources:
    """Has the text of the definitions in a file of tests, and in the files that it imports."""

    def __init__(self, file: Path) -> None:
        self._globals: Dict[str, List[str]] = {}
        self._methods: Dict[str, Dict[str, List[str]]] = {}
        self._files: Set[Path] = set()
        self._read(file)

    def of(self, classes: List[str], method: str) -> str:
        """Returns the source of a test, whose class and its bases have these names."""
        seen: Set[str] = set()
        names, texts = [method, *FIXTURES], []
        while names:
            name = names.pop()
            if name not in seen:
                seen.add(name)
                for scope in [self._globals, *(self._methods.get(c, {}) for c in classes)]:
                    for text in [] if name in classes else scope.get(name, []):
                        texts.append(text)
                        names += re.findall(r"\w+", text)
        return "\n".join(texts)

    def _read(self, file: Path) -> None:
        if file in self._files or not file.exists():
            return
        self._files.add(file)
        for node in ast.parse(file.read_text()).body:
            define(self._globals, node)
            if isinstance(node, ast.ClassDef):
                for member in node.body:
                    define(self._methods.setdefault(node.name, {}), member)
            elif isinstance(node, ast.ImportFrom):
                self._read(file.with_name(f"{node.module}.py"))
            elif isinstance(node, ast.Import):
                for alias in node.names:
                    self._read(file.with_name(f"{alias.name}.py"))


def define(scope: Dict[str, List[str]], node: ast.stmt) -> None:
    if isinstance(node, ast.ImportFrom):
        for alias in node.names:
            line = f"from {node.module} import {alias.name}"
            scope.setdefault(alias.asname or alias.name, []).append(line)
        return
    if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)):
        names = [node.name]
    else:
        names = [n.id for n in ast.walk(node)
                 if isinstance(n, ast.Name) and isinstance(n.ctx, ast.Store)]
    for name in names:
        scope.setdefault(name, []).append(ast.unparse(node))


def obstacle(source: str) -> Optional[str]:
    """Returns why a test with this source is left out, if it is."""
    if found := PRIVATE.search(source):
        return f"it is not public: {found[0]}"
    if MESSAGE.search(source):
        return "it reads a message"
    if found := re.search(os.environ["LEAVE_OUT"], source):
        return f"it uses {found[0]}"
    return None


def load(file: Path) -> types.ModuleType:
    """Imports a file, but not the private names of the package, which may be gone."""
    tree, module = ast.parse(file.read_text()), types.ModuleType(file.stem)
    kept: List[ast.stmt] = []
    for node in tree.body:
        if isinstance(node, ast.ImportFrom) and PRIVATE.search(ast.unparse(node)):
            for alias in node.names:
                setattr(module, alias.asname or alias.name, mock.MagicMock())
        else:
            kept.append(node)
    tree.body, module.__file__, sys.modules[file.stem] = kept, str(file), module
    exec(compile(tree, file, "exec"), module.__dict__)
    return module


def ignore_wording() -> None:
    raises = unittest.TestCase.assertRaisesRegex

    def raises_code(case: unittest.TestCase, kind: Any, pattern: Any, *args: Any, **kw: Any) -> Any:
        is_ours = getattr(kind, "__module__", "").startswith("tidelock")
        code = CODE.match(str(pattern)) if is_ours else None
        return raises(case, kind, code[0] if code else "", *args, **kw)

    setattr(unittest.TestCase, "assertRaisesRegex", raises_code)


def cases(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from cases(test) if isinstance(test, unittest.TestSuite) else [test]


def run(name: str, case: unittest.TestCase) -> None:
    result = unittest.TestResult()
    unittest.TestSuite([case]).run(result)
    if unset := UNSET.search("".join(text for _, text in result.errors)):
        print(f"\nok - {name} # SKIP it needs {unset[1]}")
        return
    skipped = "".join(f" # SKIP {reason}" for _, reason in result.skipped[:1])
    print(f"\n{'ok' if result.wasSuccessful() else 'not ok'} - {name}{skipped}")
    for _, text in (result.errors + result.failures)[:1]:
        print(textwrap.indent("\n".join(text.splitlines()[-20:]), "  "))


def main(file: Path) -> None:
    only = os.environ.get("ONLY_TESTS", "").splitlines()
    sys.path.insert(0, str(file.resolve().parent))
    try:
        module = load(file)
    except KeyError as error:
        if not str(error.args[0]).startswith("TIDELOCK_"):
            raise
        print(f"ok - all # SKIP it needs {error.args[0]}")
        return
    ignore_wording()
    sources = Sources(file)
    for case in cases(unittest.defaultTestLoader.loadTestsFromModule(module)):
        name = case.id().partition(".")[2]
        if only and name not in only:
            continue
        classes = [kind.__name__ for kind in type(case).__mro__]
        if reason := obstacle(sources.of(classes, name.partition(".")[2])):
            print(f"\nok - {name} # SKIP {reason}")
        else:
            run(name, case)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
