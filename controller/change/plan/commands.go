package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// commands run programs.
var commands = map[string]bool{"command": true, "shell": true, "raw": true, "script": true, "expect": true}

// shells are the programs whose command lines onlyReads understands.
var shells = map[string]bool{"sh": true, "bash": true, "dash": true, "ash": true, "ksh": true, "zsh": true}

func (it *Item) commandLine() string { return commandLine(it.Args) }

func commandLine(args *value.Dict) string {
	var words []string
	for _, name := range []string{"_raw_params", "cmd", "argv", "command"} {
		words = append(words, playbook.TextList(args.Lookup(name))...)
	}
	return strings.Join(words, " ")
}

const (
	sedText   = `(\\[^'"]|[^/\\'"\x60\n])*/`
	sedScript = `((s/` + sedText + sedText + `[gpI\d]*|(\d+(,\d+)?|\$|/` + sedText + `)[pdq])(; ?)?)+`

	listOptions = `( +(-[nvxw]+|-t +\w+|--(line-numbers|numeric|verbose|wait)))*`
	// firewallQuery matches the commands that only list a firewall's rules or state.
	firewallQuery = `ip6?tables` + listOptions + ` +(-[nvx]*[LS][nvx]*|--list(-rules)?)( +\w[\w-]*)?` + listOptions +
		`|ip6?tables-save( -c| -t \w+)*|nft( -[ajns]+)* list( \w[\w-]*)+|ufw (status( verbose| numbered)?|app list|show \w+)` +
		`|firewall-cmd( +--(state|permanent|(zone|policy)[= ][\w-]+|(list|get|query|info)-[\w-]+(=[\w./:-]+)?))+`
)

var (
	// harmless matches the parts of a command line that only look like writing or like another command.
	harmless = lazyregexp.New(`\d?>&\d|[\d&]?>\s*/dev/null|\bset( [-+]\w*o \w+| [-+]\w+)+`)
	quoted   = lazyregexp.New(`"(?:[^"\\]|\\.)*"|'[^']*'|\\.|\s#.*`)
	// plainSed matches sed with a script that only substitutes or selects lines. Others can write files and run commands.
	plainSed = lazyregexp.New(`\bsed( -[nEr]+)* ('` + sedScript + `'|"` + sedScript + `"|\d+[pdq])(?P<end>[\s|;)]|$)`)
	// separator divides a command line into commands.
	separator = lazyregexp.New("[;&|()`\n]")
	keyword   = lazyregexp.New(`^\s*((if|then|else|elif|fi|!)(\s+|$))*`)
	writer    = lazyregexp.New(`>|^((sudo|xargs)\s+)*(\S*/)?(touch|rm|rmdir|mv|cp|ln|mkdir|mktemp|chmod|chown|tee|dd|truncate|kill|pkill|reboot|sed\s+-i\S*)(\s|$)`)
	reader    = lazyregexp.New(`^(((/usr)?/s?bin/)?(` +
		`(cat|echo|printf|true|false|exit|cd|pwd|test|\[|e?grep|head|tail|cut|tr|wc|ls|stat|readlink|realpath|basename|dirname|which|command -v|type|id|whoami|getent|` +
		`uname|uptime|who|nproc|df|du|free|findmnt|lsblk|lsmod|pgrep|ps|cmp|diff|(md5|sha\d+)sum|dpkg-query|dpkg (-[lsL]|--print-architecture)|rpm -q\w*|apt-cache (policy|show|madison)|` +
		`lsb_release|getenforce|systemctl (is-\w+|status|show)|git (rev-parse|describe)|passwd -S|dpkg-divert --list)(\s.*)?` +
		`|(sort|uniq)( -[cnruV]+)*|(awk( -F ?[^\s\x00]+)? |sed \x01)[^\x00-]*|sysctl -n [\w.]+|hostname( -[fsdiI])?|date( \+\S+)?|(nginx|apache2|httpd|php|node) -v)` +
		`|\S+ (--version|-V))$|^((/usr)?/s?bin/)?(` + firewallQuery + `)$`)
	// search matches find with only those options that change nothing.
	search = lazyregexp.New(`^((/usr)?/bin/)?find( +([^-\s\x00$][^\s\x00$]*|-\d+|-[ugoa]+[+=][rwxst]+|-([LHPoa]|i?name|i?path|i?regex|x?type|perm|(no)?(user|group)|[ug]id|size|empty|` +
		`[acm](time|min)|newer|(max|min)depth|xdev|mount|not|or|and|prune|print0?|executable|links)))*$`)
)

var (
	// unrepeatable matches the commands whose output differs each time.
	unrepeatable = lazyregexp.New(`(^|[\s;&|(/\x60])(date|uptime|uuidgen|mktemp|pwgen|shuf|ps|df|free|openssl (rand|passwd)|wg gen\w+)($|[\s;&|)\x60])|` +
		`\$RANDOM|\$\$|/dev/u?random|/proc/(uptime|loadavg|meminfo|stat|self|sys/kernel/random)`)
	// innerShell matches the command line that another shell gets.
	innerShell = lazyregexp.New(`\b(?:ba|da)?sh -\w*c (?:'([^']*)'|"([^"]*)")`)
	// redirection matches output to a file with an absolute path.
	redirection = lazyregexp.New(`\d?>>?\s*/\S*`)
	// fileCommand matches a command that changes only the files at the absolute paths among its words.
	fileCommand = lazyregexp.New(`^(/usr)?(/bin/)?(touch|rm|rmdir|mv|cp|ln|mkdir|tee|(chmod|chown)( -\w+)* \S+)( -\w+)*( /[^\s*?\[{$]+)+$`)
)

// changesOnlyItsPaths reports whether a command line can change nothing but the absolute paths that it names.
func changesOnlyItsPaths(line string) bool {
	return !strings.ContainsAny(line, "$`") && !slices.ContainsFunc(split(line), func(command string) bool {
		command = strings.TrimSpace(redirection.ReplaceAllString(command, ""))
		return !fileCommand.MatchString(command) && !onlyReads(command)
	})
}

// split returns the commands of a command line. Quoted text becomes "x", or "\x00" if it could be an
// option or make awk write. A substitution in double quotes stays, and a comment becomes the command "#".
func split(line string) []string {
	line = quoted.Regexp().ReplaceAllStringFunc(line, func(text string) string {
		switch {
		case !strings.ContainsAny(text[:1], `"'\`):
			return ";#"
		case text[0] == '"' && (strings.Contains(text, "$(") || strings.Contains(text, "`")):
			return text
		case text[1] == '-' || strings.ContainsAny(text, ">|") || strings.Contains(text, "system"):
			return "\x00"
		}
		return "x"
	})
	list := separator.Regexp().Split(harmless.ReplaceAllString(line, ""), -1)
	for i, command := range list {
		list[i] = strings.TrimSpace(keyword.ReplaceAllString(command, ""))
	}
	return list
}

// writes reports whether a command line evidently writes, whatever changed_when says.
func writes(line string) bool {
	if m := innerShell.FindStringSubmatch(line); m != nil && writes(m[1]+m[2]) {
		return true
	}
	return slices.ContainsFunc(split(withoutScratch(line)), writer.MatchString)
}

var (
	// scratchDirectory matches the lines that create a temporary directory and remove it on exit.
	scratchDirectory = lazyregexp.New(`(?m)^(\w+)=\$\(mktemp -d[\w /-]*\) \|\| exit\ntrap 'rm -rf "\$(\w+)"' EXIT$`)
	copyToVariable   = lazyregexp.New(`\bcp( -a| --parents| [\w./*][\w./*-]*)+ "\$(\w+)"( 2>/dev/null)?\n`)
)

// withoutScratch removes the commands that create such a directory, or copy files into it.
func withoutScratch(script string) string {
	m := scratchDirectory.FindStringSubmatch(script)
	if m == nil || m[1] != m[2] || strings.Count(script, m[1]+"=") > 1 {
		return script
	}
	for _, c := range copyToVariable.FindAllStringSubmatch(script, -1) {
		if c[2] == m[1] {
			script = strings.Replace(script, c[0], "true\n", 1)
		}
	}
	return strings.Replace(script, m[0], "", 1)
}

// onlyReads reports whether a command line consists of commands that are known to change nothing.
func onlyReads(line string) bool {
	if !strings.Contains(line, "$(") { // the script could hide it
		line = plainSed.ReplaceAllString(line, "sed \x01${end}")
	}
	return !slices.ContainsFunc(split(line), func(command string) bool {
		return command != "" && (writer.MatchString(command) || !reader.MatchString(command) && !search.MatchString(command))
	})
}
