#!/usr/bin/python3
"""tools/lint finds faults in new files, and leaves the listed files alone. It needs no git history."""
import pathlib
import shutil
import subprocess
import tempfile
import unittest

REPO = pathlib.Path(__file__).resolve().parents[2]
BAD_CPP = "int* nothing() { return 0; }\n"
UNTYPED = "def twice(number):\n    return 2 * number\n"


class Lint(unittest.TestCase):
    def setUp(self):
        self.project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("tools/lint", ".clang-tidy", "tests/together.awk"):
            (self.project / name).parent.mkdir(exist_ok=True)
            shutil.copy(REPO / name, self.project / name)
        self.write("tools/dev/not_linted.txt", "tools/lint\nactors/old.cpp\ntools/old.py\n")
        self.write("build/compile_commands.json", "[]")
        subprocess.run(["git", "init", "-q"], cwd=self.project, check=True)

    def write(self, name, text):
        (self.project / name).parent.mkdir(parents=True, exist_ok=True)
        (self.project / name).write_text(text, encoding="utf-8")

    def lint(self):
        return subprocess.run([self.project / "tools/lint"], capture_output=True, text=True, check=False)

    def test_listed_files_and_tests_without_types_pass(self):
        self.write("actors/old.cpp", BAD_CPP)
        self.write("tools/old.py", "import os\n")
        self.write("tests/new_test.py", UNTYPED)
        done = self.lint()
        self.assertEqual((done.returncode, done.stdout),
                         (0, "linted 0 C++ files, 1 Python files and 0 files of pages\n"))

    def test_each_kind_of_new_file_is_checked(self):
        self.write("actors/new.cpp", BAD_CPP)
        self.write("drivers/new.h", "inline " + BAD_CPP)
        self.write("tests/actors/new_test.cpp", BAD_CPP)
        self.write("tests/new_test.py", "import os\n")
        self.write("tools/script", "#!/usr/bin/python3\n" + UNTYPED)
        done = self.lint()
        self.assertEqual(done.returncode, 1)
        for finding in ("actors/new.cpp:1.*nullptr", "drivers/new.h:1.*nullptr", "new_test.cpp:1.*nullptr",
                        "new_test.py:1.*F401", "tools/script:2.*type annotation"):
            self.assertRegex(done.stdout, finding)

    def test_the_scripts_of_pages_are_linted_and_their_types_are_checked(self):
        shutil.copytree(REPO / "tools/dev/web", self.project / "tools/dev/web")
        (self.project / "build/npm").symlink_to(REPO / "build/npm")
        self.write("drivers/web/new.ts", 'export const one: number = "1";\ndebugger;\n')
        done = self.lint()
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, r"new.ts\(1,.*not assignable")
        self.assertRegex(done.stdout, r"new.ts:2.*noDebugger")


if __name__ == "__main__":
    unittest.main()
