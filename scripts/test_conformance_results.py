"""Checks the entries and how results are counted. Run with python3 scripts/test_conformance_results.py."""

import unittest

import conformance_results as results
from conformance_entries import ENTRIES
from conformance_results import Result, command_failed, core_fails, differs, evaluate, failed, task_failed

RECAP = "\nPLAY RECAP ****\ntesthost : ok=1 changed=0 unreachable=0    failed=1    skipped=0\n\n"
KNOWN = '\nfatal: [testhost]: FAILED! => {\n    "msg": "known"\n}\n'
OTHER = '\nfatal: [testhost]: FAILED! => {"msg": "other"}\n'
CLEANUP = "\nRUNNING HANDLER [clean up] ****\nchanged: [testhost]\n"
TASK = differs("name", "why", task_failed("known"))


class EvaluateTest(unittest.TestCase):
    def test_listed_failure_differs(self):
        for log in (KNOWN + RECAP, KNOWN + CLEANUP + RECAP, OTHER + "...ignoring\n" + KNOWN + RECAP):
            with self.subTest(log):
                self.assertEqual(evaluate(2, log, TASK), Result("differs", "why"))
                self.assertFalse(evaluate(2, log, TASK).is_error)

    def test_any_other_failure_fails(self):
        for log in (
            "",
            OTHER + RECAP,
            KNOWN + "...ignoring\n" + OTHER + RECAP,
            KNOWN + CLEANUP + OTHER + RECAP,
            KNOWN + RECAP + "+ false\n",
            KNOWN + RECAP + "panic: nil map\n",
        ):
            with self.subTest(log):
                self.assertEqual(evaluate(2, log, TASK).outcome, "failed")

    def test_listed_command_must_be_the_last(self):
        listed = differs("name", "why", command_failed("grep x"))
        self.assertEqual(evaluate(1, "+ true\n+ grep x\n", listed).outcome, "differs")
        self.assertEqual(evaluate(1, "+ true\n+ grep x\n+ grep y\n", listed).outcome, "failed")

    def test_only_timeouts_and_unlisted_failures_fail_the_run(self):
        self.assertTrue(evaluate(None, KNOWN + RECAP, TASK).is_error)
        self.assertTrue(evaluate(2, KNOWN + RECAP, None).is_error)
        self.assertEqual(evaluate(2, KNOWN + RECAP, failed("name", "why", TASK.ending)), Result("failed", "why"))

    def test_listed_target_that_passes_fails_the_run(self):
        self.assertTrue(evaluate(0, "", TASK).is_error)
        self.assertFalse(evaluate(0, "", None).is_error)

    def test_ansible_core_must_fail_what_it_is_listed_to_fail(self):
        entry = core_fails("name", "why")
        self.assertTrue(results.evaluate_core(0, "", entry).is_error)
        self.assertFalse(results.evaluate_core(2, "", entry).is_error)
        self.assertFalse(results.evaluate_core(0, "", TASK).is_error)


class EntriesTest(unittest.TestCase):
    def test_entries_are_sorted_by_name(self):
        names = [entry.name for entry in ENTRIES]
        self.assertEqual(names, sorted(names))

    def test_a_target_has_one_entry_for_each_version(self):
        for version in {""}.union(*(entry.only.split() for entry in ENTRIES)):
            names = [entry.name for entry in ENTRIES if results.for_version([entry], version)]
            self.assertEqual([name for name in names if names.count(name) > 1], [], version)

    def test_applicable_targets_are_run(self):
        self.assertEqual([entry.name for entry in ENTRIES if not entry.ending and entry.outcome != "n/a"], [])

    def test_a_target_for_windows_and_posix_applies(self):
        self.assertFalse(results.out_of_scope("name", ["shippable/windows/group1", "shippable/posix/group1"]))
        self.assertTrue(results.out_of_scope("name", ["shippable/windows/group1"]))


class PageTest(unittest.TestCase):
    def test_differences_and_failures_count_against_the_goal(self):
        some = [Result("passed")] * 97 + [Result("n/a")] * 50 + [Result("differs")] * 2 + [Result("failed")]
        self.assertTrue(results.meets_goal(some))
        self.assertFalse(results.meets_goal(some[1:]))
        self.assertIn("96 of 99 applicable targets passed (96.9%)", results.summary(some[1:]))

    def test_a_version_replaces_only_its_own_section(self):
        page = "# Title\n"
        for core, name in (("2.19.1", "old"), ("2.22.0", "other"), ("2.19.2", "new")):
            page = results.update_page(page, core, {"good": Result("passed"), name: Result("failed", "why")}, ["v1"])
        for text in ("# Title\n", "| `other` | why |", "| `new` | why |", "`v1` (1 targets)"):
            self.assertIn(text, page)
        for text in ("good", "old", "2.19.1"):
            self.assertNotIn(text, page)


if __name__ == "__main__":
    unittest.main()
