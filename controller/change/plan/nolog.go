package plan

import (
	"maps"
	"os"
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// noLogValue is what a module returns in place of the value of an option with no_log.
const noLogValue = "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER"

// builtinNoLog are the options with no_log of built-in modules, except the content of copy.
var builtinNoLog = map[string]bool{"password": true, "url_password": true, "proxy_password": true, "ssh_key_passphrase": true}

// noLogOptions returns the options of an item's module that have no_log, as far as its source and its
// result tell.
func (c *Collector) noLogOptions(it *Item, result *value.Dict) map[string]bool {
	if strings.HasPrefix(it.Module, "ansible.builtin.") || it.ModuleFile == nil {
		return builtinNoLog
	}
	path := it.ModuleFile()
	cached, _ := c.noLog.Load(path)
	declared, ok := cached.(map[string]bool)
	if !ok {
		source, _ := os.ReadFile(path) // without it, the result may tell
		declared = declaredNoLog(string(source))
		c.noLog.Store(path, declared)
	}
	options := maps.Clone(declared)
	maps.Copy(options, builtinNoLog)
	invocation, _ := result.Lookup("invocation").(*value.Dict)
	if !commands[it.short()] { // a host must not hide what runs
		reportedNoLog(options, "", invocation.Lookup("module_args"))
	}
	if it.short() == "copy" || it.short() == "template" { // the mode of the file decides
		delete(options, "content")
	}
	return options
}

// reportedNoLog adds the options that a module has masked in v, which is the value of the option name.
func reportedNoLog(options map[string]bool, name string, v any) {
	switch v := v.(type) {
	case *value.Dict:
		for key, item := range v.All() {
			reportedNoLog(options, value.Str(key), item)
		}
	case *value.List:
		for _, item := range v.Items {
			reportedNoLog(options, name, item)
		}
	case string:
		if v == noLogValue && !secrecy.Destinations[name] { // a destination may only be equal to a secret
			options[name] = true
		}
	}
}

var (
	// noLogSpec matches the specification of an option with no_log, if it has no nested options.
	noLogSpec = lazyregexp.New(`(\w+)["']?\s*[=:]\s*(?:dict\(|\{)` + specPart + `*?no_log["']?\s*[=:]\s*True` + specPart + `*`)
	aliases   = lazyregexp.New(`aliases["']?\s*[=:]\s*[\[(]([^\])]*)`)
)

// specPart is a character of a specification, or a tuple such as that of a fallback.
const specPart = `(?:[^(){}]|[\s=:]\([^()]*\))`

// declaredNoLog returns the options, with their aliases, that the Python source of a module gives no_log.
func declaredNoLog(source string) map[string]bool {
	options := map[string]bool{}
	for _, spec := range noLogSpec.FindAllStringSubmatch(source, -1) {
		options[spec[1]] = true
		for _, list := range aliases.FindAllStringSubmatch(spec[0], 1) {
			for alias := range strings.SplitSeq(list[1], ",") {
				options[strings.Trim(alias, " \t\n\"'")] = true
			}
		}
	}
	return options
}
