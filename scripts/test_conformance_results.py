"""Checks that an entry of LISTED covers one failure only. Run with python3 scripts/test_conformance_results.py."""

import unittest

from conformance_results import LISTED, Listed, Result, command_failed, evaluate, page, summary, task_failed

RECAP = "\nPLAY RECAP ****\ntesthost : ok=1 changed=0 unreachable=0    failed=1    skipped=0\n\n"
KNOWN = '\nfatal: [testhost]: FAILED! => {\n    "msg": "known"\n}\n'
OTHER = '\nfatal: [testhost]: FAILED! => {"msg": "other"}\n'
CLEANUP = "\nRUNNING HANDLER [clean up] ****\nchanged: [testhost]\n"
TASK = Listed("differs", "why", task_failed("known"))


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
        listed = Listed("differs", "why", command_failed("grep x"))
        self.assertEqual(evaluate(1, "+ true\n+ grep x\n", listed).outcome, "differs")
        self.assertEqual(evaluate(1, "+ true\n+ grep x\n+ grep y\n", listed).outcome, "failed")

    def test_timeouts_and_known_or_unlisted_failures_fail_the_run(self):
        for code, listed in ((None, TASK), (2, None), (2, Listed("failed", "why", TASK.ending))):
            with self.subTest(code=code, listed=listed):
                self.assertTrue(evaluate(code, KNOWN + RECAP, listed).is_error)

    def test_listed_target_that_passes_fails_the_run(self):
        self.assertTrue(evaluate(0, "", TASK).is_error)
        self.assertFalse(evaluate(0, "", None).is_error)

    def test_only_skipped_targets_are_not_run(self):
        self.assertEqual([name for name, e in LISTED.items() if not e.ending and e.outcome != "skipped"], [])


class PageTest(unittest.TestCase):
    def test_passed_targets_are_counted_but_not_listed(self):
        results = {"good": Result("passed"), "bad": Result("failed", "why")}
        text = page("2.19", results, ["v1", "v2"])
        self.assertEqual(summary(results.values()), "1 passed, 1 failed, 0 skipped")
        self.assertIn("| `bad` | why |", text)
        self.assertIn("`v1` (1 targets) and `v2` (1 targets)", text)
        self.assertNotIn("good", text)


if __name__ == "__main__":
    unittest.main()
