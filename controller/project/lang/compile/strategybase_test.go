package compile

import "testing"

func TestStrategyEqualsItsBaseOnlyWithoutCode(t *testing.T) {
	const free = "from ansible.plugins.strategy.free import StrategyModule as Free\n"
	const documented = "# it's free\nfrom __future__ import (absolute_import, division)\n__metaclass__ = type\nDOCUMENTATION = r'''\nname: own # or \"\"\"\n'''\n"
	for source, want := range map[string]string{
		free + "class StrategyModule(Free): pass\n":                                                        "free",
		documented + free + "\n\nclass StrategyModule(Free):\n    \"\"\"Only a name.\"\"\"  # so far\n":    "free",
		"from ansible.plugins.strategy import linear\nclass StrategyModule(linear.StrategyModule):\n  ...": "linear",

		free + "class StrategyModule(Free):\n    def run(self, iterator, context):\n        return 0\n": "",
		free + "class StrategyModule(Free):\n    ALLOW_BASE_THROTTLING = True\n":                        "",
		free + "class StrategyModule(Free, Mixin):\n    pass\n":                                         "",
		free + "class StrategyModule(Free):\n    pass\nFree.run = None\n":                               "",
		free + "import patches\nclass StrategyModule(Free):\n    pass\n":                                "",
		"from ansible.plugins.strategy import StrategyBase\nclass StrategyModule(StrategyBase): pass\n": "",
	} {
		dir := t.TempDir()
		write(t, dir, map[string]string{"strategy_plugins/own.py": source})
		h := &Have{Catalog: &Catalog{}, Dirs: []string{dir}, Strategies: []string{"linear", "free"}}
		if got := h.StrategyBase("own"); got != want {
			t.Errorf("got %q, want %q for:\n%s", got, want, source)
		}
	}
}
