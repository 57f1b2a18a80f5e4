package findings

import (
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

const operand = `'[^']*'|"[^"]*"|\w+(?:\.\w+|\[[^\]]*\])*`

var (
	// printedVariable matches an expression that gives the text of a variable or of a part of it.
	printedVariable = lazyregexp.New(`\{\{\s*(\w+)((?:\.\w+|\[[^\]]*\])*)\s*(?:\|\s*(?:lower|upper|trim|string)\s*)*\}\}`)
	// wholeVariable matches an expression that is only the name of a variable.
	wholeVariable = lazyregexp.New(`\{\{\s*(\w+)\s*\}\}`)
	// untrustedFact matches common facts that are text. A run trusts others, such as os_family.
	untrustedFact = lazyregexp.New(`^ansible_(facts\W+)?(env|local|lsb|kernel|hostname|nodename|fqdn|domain|` +
		`user_dir|user_id|default_ipv[46]|date_time)\b`)
	// hostResult matches the parts of a registered result that the host wrote.
	hostResult = lazyregexp.New(`^\W+(stdout|stdout_lines|files|path|stat\W+path)\b`)
	// hostPath matches the facts and the parts of results that hold a path.
	hostPath = lazyregexp.New(`user_dir\b|env\W+(HOME|PWD)\b|\Wpath\b`)

	// lookupOperand matches a string literal, or a variable or a part of it.
	lookupOperand = lazyregexp.New(operand)
	// simpleLookup matches a lookup on the controller whose one term joins such operands.
	simpleLookup = lazyregexp.New(`\b(?:lookup|query|q)\(\s*['"](?:ansible\.builtin\.)?(file|template|fileglob|pipe|lines)['"]\s*,` +
		`\s*((?:` + operand + `)(?:\s*[+~]\s*(?:` + operand + `))*)\s*\)`)
)

// noteResult notes whether the variables that the task sets hold text of a remote host.
func (s *site) noteResult() {
	spec, _ := actions.Lookup(s.task.Resolved)
	remote := !spec.Controller && !s.mayBeLocal() && !s.hasActionPlugin(s.task.Resolved)
	for _, name := range s.task.RegisteredNames() {
		s.play.fromHost[name] = remote && s.task.Projections() == nil
	}
	if s.action() == "set_fact" {
		for key := range s.task.Args.All() {
			s.play.fromHost[value.Str(key)] = false
		}
	}
}

// maxExpansions bounds the variables that are replaced in one text. They may refer to each other.
const maxExpansions = 32

// expanded returns a template in which the variables that have a known definition are replaced.
func (s *site) expanded(text string) string {
	remaining := maxExpansions
	var expand func(text string) string
	expand = func(text string) string {
		return wholeVariable.Regexp().ReplaceAllStringFunc(text, func(printed string) string {
			definition, known := s.definition(wholeVariable.FindStringSubmatch(printed)[1])
			if !known || remaining == 0 {
				return printed
			}
			remaining--
			return expand(definition)
		})
	}
	return expand(text)
}

// definition returns the template of a variable of the play, the task or its blocks, which no
// inventory can override. It is unknown if the project also gives the variable another value.
func (s *site) definition(name string) (text string, known bool) {
	v := s.play.Vars.Lookup(name)
	for _, d := range s.task.Chain() {
		if d.Has(name) {
			v = d.Lookup(name)
		}
	}
	written, isWritten := v.(*value.Template)
	_, setByTask := s.play.fromHost[name]
	if !isWritten || setByTask || name == s.loopVariable() || strings.Contains(written.Text, "{%") {
		return "", false
	}
	redefined := slices.ContainsFunc(s.variables, func(d *value.Dict) bool {
		other, _ := value.Text(d.Lookup(name))
		return d.Has(name) && other != written.Text
	})
	return written.Text, !redefined
}

// hostVariable returns a variable with text of a host that the template prints, or "". isPath says
// that this text is known to have a slash.
func (s *site) hostVariable(text string) (name string, isPath bool) {
	if strings.Contains(text, "{%") {
		return "", false
	}
	trusted := playbook.TextList(s.task.Vars.Lookup("volant_trust"))
	for _, match := range printedVariable.FindAllStringSubmatch(s.expanded(text), -1) {
		variable, part := match[1], match[2]
		fromHost, set := s.play.fromHost[variable]
		isFact := !set && untrustedFact.MatchString(variable+part)
		if slices.Contains(trusted, variable) || s.task.Vars.Has(variable) {
			continue
		}
		if !isFact && (!fromHost || !hostResult.MatchString(part)) {
			continue
		}
		if hostPath.MatchString(variable + part) {
			return variable, true
		}
		name = variable
	}
	return name, false
}

// refusedPaths reports the controller paths that a run refuses because a host would choose them.
func (s *site) refusedPaths() {
	if s.hostMayBeLocal() { // the facts of the controller are trusted
		return
	}
	eachTemplate(s.task.Args, s.refusedLookups)
	eachTemplate(s.keywords.Value(playbook.Loop), s.refusedLookups)
	itemSource := s.refusedLoop()
	if s.task.Include == playbook.IncludeTasks {
		target := s.task.Args.Lookup("_raw_params")
		s.refusedName(value.Str(target), placeOf(target, s.task.Pos))
	}
	v, _, certain := s.sourceArgument()
	text, isText := value.Text(v)
	if !isText || !certain {
		return
	}
	switch s.action() {
	case "script":
		s.refusedName(scriptName(text), placeOf(v, s.task.Pos))
		return
	case "include_vars":
		s.refusedName(text, placeOf(v, s.task.Pos))
		return
	case "copy", "unarchive":
		if s.writers.fetched { // a host may name a file that was fetched from it
			return
		}
	}
	variable, _ := s.hostVariable(text)
	if match := printedVariable.FindStringSubmatch(text); variable == "" && match != nil && match[1] == s.loopVariable() {
		if !slices.Contains(playbook.TextList(s.task.Vars.Lookup("volant_trust")), match[1]) {
			variable = itemSource
		}
	}
	s.refuse(variable, placeOf(v, s.task.Pos))
}

// refusedLoop checks the terms of a loop over files. It returns the variable through which a host
// chooses the items, if the loop itself is allowed.
func (s *site) refusedLoop() (itemSource string) {
	loop := s.keywords.Value(playbook.Loop)
	switch lookup := s.loopLookup(); lookup {
	case "", "items", "list":
		if text, isText := value.Text(loop); isText {
			itemSource, _ = s.hostVariable(text)
		}
	case "fileglob", "file", "template", "first_found", "pipe", "lines":
		for _, term := range s.keywords.List(playbook.Loop) {
			text, _ := value.Text(term)
			if s.refusedTerm(lookup, text, placeOf(term, s.task.Pos)) {
				return ""
			}
			if variable, _ := s.hostVariable(text); variable != "" && lookup == "fileglob" {
				itemSource = variable
			}
		}
	}
	return itemSource
}

// refusedLookups checks the lookups in a template.
func (s *site) refusedLookups(t *value.Template) {
	if !strings.Contains(t.Text, "(") || !playbook.MaybeTemplate(t) || strings.Contains(t.Text, "{%") {
		return
	}
	for _, call := range simpleLookup.FindAllStringSubmatch(t.Text, -1) {
		var term strings.Builder
		for _, part := range lookupOperand.FindAllString(call[2], -1) {
			if part[0] == '\'' || part[0] == '"' {
				term.WriteString(part[1 : len(part)-1])
			} else {
				term.WriteString("{{ " + part + " }}")
			}
		}
		s.refusedTerm(call[1], term.String(), placeOf(t, s.task.Pos))
	}
}

// refusedTerm checks a term of a lookup, and reports whether a run refuses it.
func (s *site) refusedTerm(lookup, term string, pos value.Pos) bool {
	if lookup == "file" && s.writers.fetched {
		return false
	}
	if lookup != "pipe" && lookup != "lines" {
		return s.refusedName(term, pos)
	}
	variable, _ := s.hostVariable(term)
	if variable != "" {
		s.report(subject{"command", variable, pos}, "",
			"A run refuses this command, because a remote host may not select commands to run on the controller. %s",
			template.Advice(variable, ""))
	}
	return variable != ""
}

// refusedName checks a path in which a host may choose names, but no directory. It reports whether
// a run refuses it.
func (s *site) refusedName(text string, pos value.Pos) bool {
	variable, isPath := s.hostVariable(text)
	// With all expressions replaced by a word, the rule sees only what the playbook wrote.
	written := expression.ReplaceAllString(s.expanded(text), "name")
	parts := strings.Split(strings.TrimPrefix(written, "/"), "/")
	unsafe := slices.ContainsFunc(parts, func(part string) bool {
		return !template.SafeName(part)
	})
	if variable == "" || (!isPath && !unsafe) {
		s.leadingOutput(text, pos)
		return false
	}
	s.refuse(variable, pos)
	return true
}

// leadingOutput reports a path whose first component is the output of a remote command. Such output
// is usually a path itself.
func (s *site) leadingOutput(text string, pos value.Pos) {
	first, _, _ := strings.Cut(s.expanded(text), "/")
	variable, _ := s.hostVariable(first)
	if s.play.fromHost[variable] && printedVariable.Regexp().FindString(first) == first {
		s.report(subject{"path", variable, pos}, "",
			"A run refuses this path unless the host's output is a plain name, because a remote host may not select files on the controller. %s",
			template.Advice(variable, ""))
	}
}

func (s *site) refuse(variable string, pos value.Pos) {
	if variable != "" {
		s.report(subject{"path", variable, pos}, "",
			"A run refuses this path, because a remote host may not select files on the controller. %s", template.Advice(variable, ""))
	}
}
