package check

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// dependsOnValues reports whether a template failed that may work with the variables of a run.
func dependsOnValues(err error) bool {
	failedTemplate := usererr.Is(err, usererr.Undefined) || usererr.Is(err, usererr.Template)
	return failedTemplate && !isSyntaxError(err) && !strings.Contains(usererr.Brief(err), vault.NoSecrets)
}

// unloadable reports a playbook, role or play that failed to load.
func (c *checker) unloadable(err error, pos value.Pos) {
	if dependsOnValues(err) && !c.hasAllVariables {
		c.notChecked(strings.TrimSuffix(usererr.Brief(err), ".")+". To check it, set the variables that it needs with -e.", err, pos)
		return
	}
	c.problem(err, pos)
}

// notChecked warns about a playbook or play that was left out because of err.
func (c *checker) notChecked(why string, err error, pos value.Pos) {
	c.report.Skipped++
	c.warnOf("This playbook was not checked: "+why, cmp.Or(posOf(err), pos), usererr.SuggestionOf(err))
}

// loadLeniently calls load with the loader that accepts unknown modules. If there are some, it
// keeps the error of a run, which fails at them even in tasks that it would skip. The error of load
// says whether an older core_behavior avoids it.
func loadLeniently[T any](c *checker, load func(*playbook.Loader) (T, error)) (T, error) {
	before := c.lenient.passed
	loaded, err := load(c.loader)
	switch {
	case err != nil && c.Config.Behavior.Has(compat.ConditionsNeedBoolean):
		older := c.loader.Quiet()
		older.Behavior = compat.Named("2.18")
		if _, olderErr := load(older); olderErr != nil {
			break
		}
		// A quiet loader reads no variables, so it avoids their errors under every behavior.
		if _, quietErr := load(c.loader.Quiet()); quietErr != nil {
			err = &usererr.Error{Msg: sentence(usererr.Brief(err)) + olderBehavior, Pos: posOf(err)}
		}
	case err == nil && c.lenient.passed > before:
		strict := c.loader.Quiet()
		strict.Plugins = c.names.Silent()
		if _, strictErr := load(strict); strictErr != nil {
			c.unresolved = append(c.unresolved, strictErr)
		}
	}
	return loaded, err
}

// reportUnresolved warns about the unknown modules that stop a run and that no problem names. They
// are no problems, because 0.4.0 passed them with the exit code 0.
func (c *checker) reportUnresolved() {
	for _, err := range c.unresolved {
		message := usererr.Brief(err)
		remedy := c.Remedy(message)
		reported := slices.ContainsFunc(c.report.Problems, func(f Fault) bool {
			return strings.HasPrefix(f.Text, message) || (remedy != "" && strings.HasSuffix(f.Text, remedy))
		})
		if !reported {
			c.warnOf(message+" A run stops here, even if it would skip the task.", posOf(err), usererr.SuggestionOf(err))
		}
	}
}

// finishPlay is Loader.Finish for a check. An error in the hosts alone is a warning, because 0.4.0
// passed such a play with the exit code 0.
func (c *checker) finishPlay(p *playbook.Play) error {
	err := c.finishWithoutTemplates(p)
	if err == nil {
		return nil
	}
	p.Keywords.Set(playbook.Hosts, "all", p.Keywords.PosOf(playbook.Hosts))
	if c.finishWithoutTemplates(p) != nil {
		return err
	}
	c.warnOf(sentence(usererr.Brief(err))+" A run stops at this play.", cmp.Or(posOf(err), p.Pos), usererr.SuggestionOf(err))
	return nil
}

// finishWithoutTemplates is Loader.Finish. If that fails, it leaves out the keywords that are
// templates, which may need the inventory or the variables of a run.
func (c *checker) finishWithoutTemplates(p *playbook.Play) error {
	_, err := c.loader.Finish(p)
	if err == nil || isSyntaxError(err) {
		return err
	}
	for _, k := range []playbook.Keyword{
		playbook.Hosts, playbook.Name, playbook.GatherFacts, playbook.GatherSubset, playbook.GatherTimeout,
		playbook.ForceHandlers, playbook.MaxFailPercentage, playbook.Serial, playbook.Strategy, playbook.Order,
	} {
		if !slices.ContainsFunc(p.Keywords.List(k), playbook.MaybeTemplate) {
			continue
		}
		var replacement any
		if k == playbook.Hosts {
			replacement = "all"
		}
		p.Keywords.Set(k, replacement, p.Keywords.PosOf(k))
	}
	_, err = c.loader.Finish(p)
	return err
}

// playKeys show that a mapping is meant as a play.
var playKeys = strings.Fields(`tasks pre_tasks post_tasks handlers roles gather_facts become vars_files
	import_playbook ansible.builtin.import_playbook`)

// mayBeData reports whether a file is a list in which no item has one of playKeys.
func (c *checker) mayBeData(path string) bool {
	data, _, _ := c.Files.LoadQuietly(path) // load reports the error
	list, ok := data.(*value.List)
	return ok && !slices.ContainsFunc(list.Items, func(item any) bool {
		d, ok := item.(*value.Dict)
		return ok && slices.ContainsFunc(playKeys, func(key string) bool { return d.Has(key) })
	})
}

// skipData reports whether a file that was found in a directory is data with the key hosts, and
// warns if it is. A file with a misspelled keyword is a playbook.
func (c *checker) skipData(path string) bool {
	if !c.mayBeData(path) {
		return false
	}
	_, err := c.loader.Quiet().Load(path)
	if err == nil || usererr.SuggestionOf(err).Line() != "" {
		return false
	}
	c.warn("This file has no tasks or roles, so it was taken for data. It would not run as a playbook: "+usererr.Brief(err),
		cmp.Or(posOf(err), value.Pos{File: path, Line: 1, Column: 1}))
	return true
}

// warnMalformedPlaybook warns about a file of a directory that is unreadable, or that has no
// valid play but is evidently meant as a playbook. It is no problem, because 0.4.0 passed over it
// with the exit code 0.
func (c *checker) warnMalformedPlaybook(path string) {
	start := value.Pos{File: path, Line: 1, Column: 1}
	if _, err := os.ReadFile(path); errors.Is(err, fs.ErrPermission) {
		c.report.Skipped++
		c.warn("This file was not checked, because it is not readable. It may be a playbook.", start)
		return
	}

	data, _, _ := c.Files.LoadQuietly(path) // isPlaybook decides about invalid YAML
	var intended bool
	switch data := data.(type) {
	case *value.Dict: // a play without its dash
		intended = data.Has("hosts") && hasTasksOrRoles(data)
	case *value.List:
		intended = slices.ContainsFunc(data.Items, func(item any) bool {
			d, ok := item.(*value.Dict)
			return ok && c.resemblesPlay(d, filepath.Dir(path))
		})
	}
	if !intended {
		return
	}
	if _, err := c.loader.Quiet().Load(path); err != nil {
		c.notChecked(sentence(usererr.Brief(err))+" A run fails to load it.", err, start)
	}
}

// resemblesPlay reports whether a mapping has a misspelled hosts or import_playbook, or names a
// playbook in dir with the removed keyword include.
func (c *checker) resemblesPlay(d *value.Dict, dir string) bool {
	for key := range d.All() {
		name := strings.TrimPrefix(value.Str(key), "ansible.builtin.")
		if oneEdit(name, "import_playbook") || (oneEdit(name, "hosts") && hasTasksOrRoles(d)) {
			return true
		}
	}
	included, _ := value.Text(d.Lookup("include"))
	path := filepath.Join(dir, included)
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular() && c.isPlaybook(path)
}

func hasTasksOrRoles(d *value.Dict) bool { return d.Has("tasks") || d.Has("roles") }

// sentence ends a message with a period, so that another sentence can follow it.
func sentence(message string) string {
	message = strings.TrimSpace(message)
	if strings.TrimRight(message, ".:?!") != message {
		return message
	}
	return message + "."
}
