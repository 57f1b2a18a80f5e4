package compare

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/internal/py/value"
)

// keyword says how a keyword of ansible-core is compared. One of its two fields is set.
type keyword struct {
	// normalize gives the rendered value of both engines one form. That value is compared.
	normalize func(any) any
	// through is the kind of difference that has the whole effect of a keyword whose value is not
	// compared.
	through string
}

// taskKeywords has every keyword of a task or handler, with those that it inherits from its play,
// roles and blocks. A test holds the tables against ansible-core.
var taskKeywords = map[string]keyword{
	"any_errors_fatal":   {normalize: asBool},
	"async":              {normalize: asNumber}, // a task that has it is not compared
	"become":             {normalize: asBool},
	"become_exe":         {normalize: asText},
	"become_flags":       {normalize: asText},
	"become_method":      {normalize: asPlugin},
	"become_user":        {normalize: asText},
	"check_mode":         {normalize: asBool},
	"connection":         {normalize: asPlugin},
	"debugger":           {normalize: asText},
	"delay":              {normalize: asNumber},
	"delegate_facts":     {normalize: asBool},
	"delegate_to":        {normalize: asText},
	"diff":               {normalize: asBool},
	"environment":        {normalize: func(v any) any { return v }},
	"ignore_errors":      {normalize: asBool},
	"ignore_unreachable": {normalize: asBool},
	"no_log":             {normalize: asBool},
	"notify":             {normalize: asTexts},
	"poll":               {normalize: asNumber},
	"port":               {normalize: asNumber},
	"remote_user":        {normalize: asText},
	"retries":            {normalize: asText}, // none is not 0
	"run_once":           {normalize: asBool},
	"throttle":           {normalize: asNumber},
	"timeout":            {normalize: asNumber},

	"action":          {through: KindArguments},
	"args":            {through: KindArguments},
	"collections":     {through: KindArguments},
	"module_defaults": {through: KindArguments},
	"vars":            {through: KindArguments},
	"loop":            {through: KindLoop},
	"loop_control":    {through: KindLoop},
	"loop_with":       {through: KindLoop},
	"register":        {through: KindResult},
	"when":            {through: KindStatus},
	// A task is not compared if one of these three reads a result that a real run may not give.
	"changed_when": {through: KindStatus},
	"failed_when":  {through: KindStatus},
	"until":        {through: KindStatus},
	"listen":       {through: KindFlow},
	"name":         {through: KindFlow}, // notify and --start-at-task use it
	"tags":         {through: KindFlow},
	// These are options of include_role.
	"allow_duplicates":  {through: KindArguments},
	"public":            {through: KindArguments},
	"rescuable":         {through: KindArguments},
	"rolespec_validate": {through: KindArguments},
}

// loopKeywords has the keywords of loop_control.
var loopKeywords = map[string]keyword{
	"extended":          {normalize: asBool},
	"extended_allitems": {normalize: asBool},
	"index_var":         {normalize: asText},
	"loop_var":          {normalize: asText},
	"pause":             {normalize: asNumber},
	"break_when":        {through: KindLoop},
	"label":             {through: KindStatus}, // it is only shown, unless it fails
}

// playKeywords has the keywords of a play that tasks do not inherit. Their values are compared with
// each task.
var playKeywords = map[string]keyword{
	"force_handlers":      {normalize: asBool},
	"max_fail_percentage": {normalize: asText},
	"order":               {normalize: asText},
	"serial":              {normalize: asTexts},
	"strategy":            {normalize: asPlugin},

	"fact_path":        {through: KindFacts},
	"gather_subset":    {through: KindFacts},
	"gather_timeout":   {through: KindFacts},
	"vars_files":       {through: KindArguments},
	"vars_prompt":      {through: KindArguments},
	"gather_facts":     {through: KindFlow},
	"handlers":         {through: KindFlow},
	"hosts":            {through: KindFlow},
	"post_tasks":       {through: KindFlow},
	"pre_tasks":        {through: KindFlow},
	"roles":            {through: KindFlow},
	"tasks":            {through: KindFlow},
	"validate_argspec": {through: KindFlow},
}

// keywordTables are the tables by the names that plugins/capture knows them by.
var keywordTables = map[string]map[string]keyword{"task": taskKeywords, "loop": loopKeywords, "play": playKeywords}

// keywordNames returns, by table, the keywords whose values both engines report.
func keywordNames() map[string][]string {
	names := map[string][]string{}
	for owner, table := range keywordTables {
		for _, name := range slices.Sorted(maps.Keys(table)) {
			if table[name].through == "" {
				names[owner] = append(names[owner], name)
			}
		}
	}
	return names
}

// comparedKeywords is keywordNames, computed once.
var comparedKeywords = keywordNames()

// keywordValues returns the values to compare of those that an engine has reported. complete is
// false if it has left one out.
func keywordValues(reported *value.Dict) (values *value.Dict, complete bool) {
	values = value.NewDict(reported.Len())
	for _, owner := range []string{"task", "loop", "play"} {
		for _, name := range comparedKeywords[owner] {
			v, ok := reported.Get(name)
			if !ok {
				return values, false
			}
			values.Set(name, keywordTables[owner][name].normalize(v))
		}
	}
	return values, true
}

func asBool(v any) any { return value.Truth(v) }

func asText(v any) any {
	if v == nil {
		return ""
	}
	return value.Str(v)
}

func asTexts(v any) any {
	texts := value.ListOf()
	if l, ok := v.(*value.List); ok {
		for _, item := range l.Items {
			texts.Items = append(texts.Items, asText(item))
		}
	} else if v != nil {
		texts.Items = append(texts.Items, asText(v))
	}
	return texts
}

// asNumber makes none 0, and a whole number an integer.
func asNumber(v any) any {
	if v == nil {
		return int64(0)
	}
	n, err := strconv.ParseFloat(value.Str(v), 64)
	switch {
	case err != nil:
		return v
	case n == float64(int64(n)):
		return int64(n)
	}
	return n
}

// pluginAliases are other names of connection plugins.
var pluginAliases = map[string]string{"smart": "ssh", "paramiko": "paramiko_ssh"}

// asPlugin leaves out the collection, which the engines spell differently.
func asPlugin(v any) any {
	name := value.Str(asText(v))
	name = name[strings.LastIndexByte(name, '.')+1:]
	if alias, ok := pluginAliases[name]; ok {
		return alias
	}
	return name
}
