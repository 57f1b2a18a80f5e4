"""Checks the table's verdicts and how tasks are switched off. public.sh runs it first."""
import json
import tempfile
import unittest
from pathlib import Path

import yaml

from bench.public import compare, modules, plans, table
from bench.public.project import UsageError, switch_off

OUTPUT = 'TASK [a] ***\nok: [h1] => (item=1)\nskipping: [h1] => (item=2)\n\nPLAY RECAP ***\nh1   : ok=1    changed=0\n'


def run(wall, programs=None, code=0, output=OUTPUT):
    return {'code': code, 'wall': wall, 'cpu': 0, 'load': 0, 'programs': programs, 'statuses': table.STATUS.findall(output)}


def row(which, **sides):
    with tempfile.TemporaryDirectory() as directory:
        for side, runs in sides.items():
            Path(directory, f'{side}.json').write_text(json.dumps({which: runs}))
        return table.row('p', Path(directory), which)


class Compare(unittest.TestCase):
    def test_verdict_needs_a_report_and_its_exit_code(self) -> None:
        tasks = {'total': 8, 'same': 2, 'skipped': 1, 'not_compared': 4}
        report = json.dumps({'verdict': 'different', 'tasks': tasks, 'differences': [{}]})
        self.assertEqual(compare.cells(1, report), ['different', '1', '2 of 8', '1', '4'])
        self.assertEqual(compare.cells(124, report)[0], 'different, but exit code 124')
        self.assertEqual(compare.cells(0, '')[0], 'no report, exit code 0')


class Table(unittest.TestCase):
    def test_median_and_speedups(self):
        self.assertEqual(row('second', volant=[run(9, 1), run(1, 0.5), run(0.5, 0.2)], pipelining=[run(100)], mitogen=[run(30)]),
                         ('| p | second | 1 | 1.00 s | 0.50 s | 100.0 s | 100.0 | 30.0 s | 30.0 | met: 100 times | equal |', True))

    def test_margin_depends_on_the_pass(self):
        sides = {'volant': [run(1.15, 1)], 'pipelining': [run(50)]}
        self.assertIn('| missed: programs +15% |', row('first', **sides)[0])
        self.assertIn('| met: programs +15% |', row('second', **sides)[0])

    def test_other_item_or_recap_fails(self):
        for output in OUTPUT.replace('skipping', 'ok'), OUTPUT.replace('changed=0', 'changed=1'):
            line, good = row('second', volant=[run(1, 1, output=output)], pipelining=[run(200)])
            self.assertIn('| - | differ: volant.second.diff |', line)
            self.assertFalse(good)

    def test_failed_repetition_fails(self):
        line, good = row('second', volant=[run(1), run(1, code=2)], pipelining=[run(200)])
        self.assertIn('Volant failed', line)
        self.assertFalse(good)

    def test_mitogen_fails_only_its_cell(self):
        self.assertEqual(row('first', volant=[run(1, 1)], pipelining=[run(9)], mitogen=[run(1, code=2, output='')]),
                         ('| p | first | 1 | 1.00 s | 1.00 s | 9.0 s | 9.0 | failed | - | met: programs +0% | equal |', True))


class Modules(unittest.TestCase):
    def test_medians_of_converged_passes_are_added(self) -> None:
        profiles = {'a/volant.first': {'ufw': 50}, 'a/volant.second': {'ufw': 9, 'pamd': 2}, 'a/volant.second-2': {'ufw': 1, 'pamd': 2},
                    'a/volant.second-3': {'ufw': 2, 'pamd': 2}, 'b/volant.second-1': {'ufw': 0.5}}
        with tempfile.TemporaryDirectory() as out:
            for stem, times in profiles.items():
                items = [{'part': part, 'name': name, 'calls': 3, 'seconds': seconds}
                         for name, seconds in times.items() for part in ('python_modules', 'programs')]
                file = Path(out, f'{stem}.profile.json')
                file.parent.mkdir(exist_ok=True)
                file.write_text(json.dumps({'items': items}))
            self.assertEqual(modules.table(Path(out))[2:], ['| ufw | 6 | 2.50 s | a, b |', '| pamd | 3 | 2.00 s | a |'])


class Plans(unittest.TestCase):
    def test_outcome_names_why_apply_did_not_finish(self):
        for code, output, expected in ((0, '', 'finished'), (6, '', 'stale'), (2, 'fatal: Refused by the plan: x', 'refused'),
                                       (2, 'fatal: x', 'failed'), (124, '', 'failed')):
            self.assertEqual(plans.outcome(code, output), expected)

    def test_tasks_count_once(self):
        def entry(task, **keys):
            return {'class': 'known_at_apply', 'task': {'id': task}} | keys

        current = [entry('a', check='changed'), entry('b', any_arguments=True), entry('b', any_arguments=True)]
        self.assertEqual(plans.count_tasks(current), (1, 2))
        released = [entry('a'), entry('a'), entry('b'), entry('c') | {'class': 'change'}]
        self.assertEqual(plans.count_tasks(released), (2, 3))


class SwitchOff(unittest.TestCase):
    def test_only_named_tasks_change(self):
        with tempfile.NamedTemporaryFile('w') as temporary:
            file = Path(temporary.name)
            file.write_text('- block:\n  - {name: a, ping: , when: x}\n  - {name: b, file: {name: a, mode: "0644"}}\n')
            switch_off(file, ['a'])
            self.assertEqual(yaml.safe_load(file.read_text())[0]['block'],
                             [{'name': 'a', 'ping': None, 'when': False}, {'name': 'b', 'file': {'name': 'a', 'mode': '0644'}}])
            with self.assertRaisesRegex(UsageError, 'has no task named'):
                switch_off(file, ['c'])


if __name__ == '__main__':
    unittest.main()
