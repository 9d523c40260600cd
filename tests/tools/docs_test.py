#!/usr/bin/python3
"""The links of README.md and docs/ lead somewhere, and the reference of the API is up to date."""
import pathlib
import re
import subprocess
import unittest

REPO = pathlib.Path(__file__).resolve().parents[2]
README = REPO / "README.md"
DOCS = sorted((REPO / "docs").rglob("*.md"))


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.S | re.M)


def anchors(page):
    """The anchors that GitHub makes of the headings."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def relative_links(page):
    links = re.findall(r'(?:\]\(|src=")([^)"\s]+)', prose(page))
    return [link for link in links if not re.match(r"[a-z]+:", link)]


def resolves(page, link):
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or anchor in anchors(target))


class Docs(unittest.TestCase):
    def test_the_reference_of_the_api_is_up_to_date(self):
        page = subprocess.check_output([REPO / "tools/dev/api_reference.py"])
        self.assertTrue(page == (REPO / "docs/api.md").read_bytes(), "type: tools/dev/api_reference.py >docs/api.md")

    def test_links_and_anchors_resolve(self):
        broken = [f"{page.name}: {link}" for page in [README, *DOCS] for link in relative_links(page)
                  if not resolves(page, link)]
        self.assertEqual(broken, [])


if __name__ == "__main__":
    unittest.main()
