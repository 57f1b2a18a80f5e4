package redact

import (
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
)

// rule finds secrets in the texts that contain its hint. The pattern captures a secret, or else ends before one.
type rule struct {
	hint    string // in lower case
	pattern *lazyregexp.Pattern
}

// arguments matches some of the arguments of a command.
const arguments = `(?:[^;|&\n]|\\\n)*?`

var rules = []rule{
	{"://", lazyregexp.New(`://[^/\s:@"'<>]*:([^/\s"'<>]+)@`)},
	{"://", lazyregexp.New(`https?://([^/\s:@"'<>]{16,})(?::[^/\s@]*)?@`)},
	{"sig", lazyregexp.New(`[?&](?i:[\w.-]*signature|sig)=([^&\s"'#<>]+)`)},
	{"bearer", lazyregexp.New(`Bearer +([\w.~+/=-]{12,})`)},
	{"$", lazyregexp.New(`(\$(?:[156y]|2[abxy]|apr1|argon2\w+|pbkdf2[\w-]*)\$[\w./$=,+-]{20,})`)},
	{"chpasswd", lazyregexp.New(`echo +["']?[\w.-]+:([^\s"']+)["']? *\| *(?:sudo +)?chpasswd`)},
	{"curl", lazyregexp.New(`curl\b` + arguments + `\s(?:-[a-zA-Z]*[uU] *|--(?:proxy-)?user[ =])["']?[^\s:"']*:`)},
	{"sshpass", lazyregexp.New(`sshpass +-p *`)},
	{"htpasswd", lazyregexp.New(`htpasswd +-\w*b\w* +\S+ +\S+ +`)},
	{"mysql", lazyregexp.New(`mysql\w*(?: ` + arguments + `)?? -p`)},
	{"mariadb", lazyregexp.New(`mariadb[\w-]*(?: ` + arguments + `)?? -p`)},
	{"mongo", lazyregexp.New(`mongo(?:sh|dump|restore|import|export)?(?: ` + arguments + `)?? -p +`)},
	{"login", lazyregexp.New(`\b(?:docker|podman|helm|az|oc) ` + arguments + `login\b` + arguments + ` -p +`)},
	{"redis-cli", lazyregexp.New(`redis-cli\b` + arguments + ` -a +`)},
	{"ldap", lazyregexp.New(`ldap(?:add|modify|delete|search|passwd|whoami)\b` + arguments + ` -w +`)},
	{"identified", lazyregexp.New(`(?i)identified (?:with \w+ )?by +`)},
}

var (
	privateKey = lazyregexp.New(`(?s)-----BEGIN [A-Z\d ]*PRIVATE KEY[A-Z ]*-----\s*([\w+/=\s:,\\.-]+?)\s*(?:-----END |$)`)

	name = lazyregexp.New(`[\w.-]+`)
	// assignment matches what is between a name and its value.
	assignment = lazyregexp.New(`^\\?["']?\]?[ \t]*(?:=>|:=|=|:)[ \t]*`)
	secondArg  = lazyregexp.New(`^["'], *`)
	lastWord   = lazyregexp.New(`^[ \t]+\S+[ \t\r]*(?:\n|$)`)
	netrcLogin = lazyregexp.New(`\blogin \S+ $`)
	quotedText = lazyregexp.New(`^(?:'[^'\n]*'|"(?:[^"\\\n]|\\.)*")+`)
	endOfWord  = lazyregexp.New(`[\s"']|\\[n"]|[&;,][\w.-]+=|</`)
	scheme     = lazyregexp.New(`^(?i:bearer|basic|token|digest|negotiate|apikey) +`)
	// beforeSetting matches what a line of a file may have before the name of its setting.
	beforeSetting = lazyregexp.New(`(?:^|\n)[ \t]*(?:export +|- +)?$`)
	// authSetting captures the value under a name such as REDIS_AUTH.
	authSetting = lazyregexp.New(`(?i)auth["']?[ \t]*[=:][ \t]*["']?([^\s"',;&]+)`)
	// syntaxToken matches the end of "expected token ':'" in a syntax error of a template.
	syntaxToken = lazyregexp.New(`^token '(?:[^\w\s']{1,2}|name|in|import|end of (?:print statement|statement block))', got `)
)

// hints has the hints of the rules, and those of markByRules, by their first byte.
var hints struct {
	once    sync.Once
	byFirst [256][]string
}

// hasHint is a quick test that every text passes in which markByRules finds something. Most lines
// of a long output do not.
func hasHint(s string) bool {
	hints.once.Do(func() {
		for _, r := range append([]rule{{hint: "private key"}, {hint: "auth"}}, rules...) {
			for _, first := range []string{r.hint[:1], strings.ToUpper(r.hint[:1])} {
				if list := &hints.byFirst[first[0]]; !slices.Contains(*list, r.hint) {
					*list = append(*list, r.hint)
				}
			}
		}
	})
	const lowerCase = 0x20
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf { // its lower case may be in ASCII
			return true
		}
		for _, hint := range hints.byFirst[s[i]] {
			last := i + len(hint) - 1
			if last < len(s) && s[last]|lowerCase == hint[len(hint)-1] && strings.EqualFold(s[i:last+1], hint) {
				return true
			}
		}
	}
	return false
}

// markByRules marks the secrets in commands, URLs and private keys.
func (x *text) markByRules() {
	lower := strings.ToLower(x.s)
	for _, r := range rules {
		if !strings.Contains(lower, r.hint) {
			continue
		}
		for _, at := range r.pattern.FindAllStringSubmatchIndex(x.s, -1) {
			if len(at) == 2 {
				x.markValue(at[1], false)
			} else if !reference.MatchString(x.s[at[2]:at[3]]) {
				x.mark(at[2], at[3])
			}
		}
	}
	if strings.Contains(x.s, "PRIVATE KEY") {
		for _, at := range privateKey.FindAllStringSubmatchIndex(x.s, -1) {
			x.markKey(at[2], at[3])
		}
	}
	if strings.Contains(lower, "auth") {
		// Such a name often has a method, as in smtp_auth = login, so only a random value counts.
		for _, at := range authSetting.FindAllStringSubmatchIndex(x.s, -1) {
			if v := x.s[at[2]:at[3]]; isGenerated(v) && !reference.MatchString(v) {
				x.mark(at[2], at[3])
			}
		}
	}
}

// markPositions marks the values that are secrets because of what stands before them.
func (x *text) markPositions() {
	if hasHint(x.s) {
		x.markByRules()
	}
	start := 0
	for line := range strings.Lines(x.s) {
		if secrecy.MayNameSecret(line) {
			for _, at := range name.FindAllStringIndex(line, -1) {
				if secrecy.SecretName(line[at[0]:at[1]]) {
					x.markNamed(start+at[0], start+at[1])
				}
			}
		}
		start += len(line)
	}
}

// markKey hides the lines of a private key, except those with several words, which could be commands.
func (x *text) markKey(start, end int) {
	for line := range strings.Lines(x.s[start:end]) {
		word := strings.TrimSpace(line)
		if word != "" && (!strings.Contains(word, " ") || len(word) > 200) {
			at := start + strings.Index(line, word)
			x.hide(at, at+len(word))
		}
		start += len(line)
	}
}

// markNamed marks the value, if any, that follows the name of a secret.
func (x *text) markNamed(start, end int) {
	before, after := x.before(start), x.after(end)
	option := x.s[start] == '-'
	assigns := assignment.FindString(after)
	blanks := len(after) - len(strings.TrimLeft(after, " \t"))
	next := after[blanks:]
	switch {
	case strings.HasSuffix(before, "/") && assigns != "=": // the end of a path
	case x.s[start:end] == "proxy_pass" && assigns == "": // a destination in nginx
	case strings.HasSuffix(before, "expected ") && syntaxToken.MatchString(x.after(start)):
	case assigns != "":
		comparison := strings.HasPrefix(after[len(assigns):], "=")
		phrase := !option && strings.ContainsAny(assigns, ": ") && !strings.ContainsAny(assigns, `"'`)
		if !comparison && (!strings.HasSuffix(assigns, "= ") || assigns[0] != '=' || x.kind < command) {
			marked := len(x.spans)
			x.markValue(end+len(assigns), phrase && (x.quoteAt(start) != 0 || x.kind < command && x.startsLine(start)))
			if x.isFile && !option && len(x.spans) > marked && beforeSetting.MatchString(before) {
				x.markRestOfLine(end+len(assigns), x.spans[marked][1])
			}
		}
	case strings.HasSuffix(before, "<") && strings.HasPrefix(after, ">"):
		x.markValue(end+1, false)
	case secondArg.MatchString(after):
		if option || strings.HasSuffix(strings.TrimRight(before, `"' `), "(") {
			x.markValue(end+len(secondArg.FindString(after)), false)
		}
	case blanks == 0 || next == "" || next[0] == '-' || strings.HasSuffix(x.s[start:end], "passwd") && !option:
	case option, (next[0] == '"' || next[0] == '\'') && next[0] != x.quoteAt(end), netrcLogin.MatchString(before),
		x.kind == content && x.startsLine(start) && lastWord.MatchString(after):
		x.markValue(end+blanks, false)
	}
}

// markRestOfLine extends the secret of a setting, which is marked up to end, to the end of its
// line. Otherwise a quote or a space in a password would reveal the rest of it.
func (x *text) markRestOfLine(start, end int) {
	rest, _, _ := strings.Cut(x.s[end:], "\n")
	rest = strings.TrimRight(rest, ",; \t\r")
	quote := x.s[start]
	isClosed := (quote == '"' || quote == '\'') && strings.Count(rest, string(quote)) == 1 &&
		(len(rest) == 1 || !isAlphanumeric(rest[1]))
	if rest != "" && !isClosed && !secrecy.Code.MatchString(rest) {
		x.hide(end, end+len(rest))
	}
}

// markValue marks the quoted text or the word at an offset. A phrase extends to the open quote's end or the line's.
func (x *text) markValue(start int, phrase bool) {
	rest, _, _ := strings.Cut(x.s[start:min(len(x.s), start+maxSecret)], "\n")
	open, quoted := x.quoteAt(start), quotedText.FindString(rest)
	switch {
	case strings.HasPrefix(rest, `\"`): // JSON inside double quotes
		start += 2
		rest, _, _ = strings.Cut(rest[2:], `\"`)
	case quoted != "" && quoted[0] != open:
		start, rest = start+1, quoted[1:len(quoted)-1]
	case phrase && open != 0:
		rest, _, _ = strings.Cut(rest, string(open))
	case phrase:
		rest = strings.TrimRight(rest, ",; \t\r")
	default:
		start += len(scheme.FindString(rest))
		rest = rest[len(scheme.FindString(rest)):]
		end := endOfWord.FindStringIndex(rest)
		if end != nil {
			rest = rest[:end[0]]
		}
		operator := strings.IndexAny(rest, ";&|<>)")
		if x.kind == shell && open == 0 && operator >= 0 {
			rest = rest[:operator]
		}
		rest = strings.TrimRight(rest, ",;)}")
	}
	end := start + len(rest)
	start += len(scheme.FindString(rest))
	v := x.s[start:end]
	if strings.HasPrefix(x.s[start:], Previous) { // a record has masked it already
		return
	}
	if v != "" && !secrecy.IsPublic(v) && !reference.MatchString(v) && (len(v) > 3 || digits.FindString(v) != v) {
		x.mark(start, end)
	}
}

// maxSecret bounds the value that one name is searched for.
const maxSecret = 16 << 10
