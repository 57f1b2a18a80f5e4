package helpcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/internal/manual"
)

// completionMain writes a completion script.
func completionMain(_ context.Context, p *cli.Process, args []string) error {
	var opt struct {
		Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
	}
	if err := cli.Parse(p, &opt, "Generate a shell completion script.", args); err != nil {
		return err
	}
	var list []*manual.Command
	for _, n := range CommandNames(p.App.Commands) {
		c, err := CommandPage(p, strings.TrimPrefix(n, "volant "), n)
		if err != nil {
			return err
		}
		list = append(list, c)
	}
	switch opt.Shell {
	case "fish":
		fishCompletion(p.Stdout, list)
	case "zsh":
		fmt.Fprint(p.Stdout, "#compdef volant "+strings.Join(slices.Sorted(maps.Keys(cli.Aliases)), " ")+"\n"+
			"autoload -U +X bashcompinit && bashcompinit\n")
		bashCompletion(p.Stdout, list)
		// When zsh autoloads this file, a completion is already pending.
		fmt.Fprint(p.Stdout, "if [ -n \"$CURRENT\" ]; then _bash_complete -o filenames -F _volant; fi\n")
	default:
		bashCompletion(p.Stdout, list)
	}
	return nil
}

// choices are what the first argument of a command may be.
var choices = map[string][]string{"volant completion": {"bash", "zsh", "fish"}}

// words are the spellings of a command's options, those of them that take a value, and
// its subcommands, whose options are included.
func words(c *manual.Command) (options, valued, children []string) {
	for _, g := range c.Groups {
		for _, o := range g.Options {
			spellings := strings.Split(strings.TrimSpace(o.Spelling), ", ")
			takes := strings.Contains(o.Spelling, "=")
			for _, s := range spellings {
				name, _, _ := strings.Cut(s, "=")
				name = strings.Replace(name, "[no-]", "", 1)
				options = append(options, name)
				if takes {
					valued = append(valued, name)
				}
			}
		}
	}
	for _, ch := range c.Children {
		children = append(children, ch.Name[strings.LastIndexByte(ch.Name, ' ')+1:])
		more, takes, _ := words(ch)
		options, valued = append(options, more...), append(valued, takes...)
	}
	slices.Sort(options)
	slices.Sort(valued)
	return slices.Compact(options), slices.Compact(valued), append(children, choices[c.Name]...)
}

// takesHosts reports whether an argument of the command is a pattern of hosts.
func takesHosts(c *manual.Command) bool {
	return strings.Contains(c.Usage[0], "PATTERN") || slices.ContainsFunc(c.Children, takesHosts)
}

// bashHosts lists the hosts and groups of the inventory that the command line names so far, with a
// timeout.
const bashHosts = `_volant_hosts() {
	local i word program=volant inventory=()
	[ "${COMP_WORDS[0]##*/}" = volant ] && program=${COMP_WORDS[0]}
	for ((i = 1; i < COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		case $word in
		-i | --inventory | --inventory-file)
			[ "${COMP_WORDS[i + 1]}" = "=" ] && ((i += 1))
			((i += 1))
			word=${COMP_WORDS[i]}
			;;
		--inventory=* | --inventory-file=*) word=${word#*=} ;;
		*) continue ;;
		esac
		inventory+=(-i "${word/#\~/$HOME}")
	done
	timeout 2 "$program" inventory "${inventory[@]}" --graph 2> /dev/null | sed 's/^[ |-]*//; s/^@\(.*\):$/\1/' | sort -u
}
`

// bashNames completes a name from a server, and fails if none belongs at the cursor.
const bashNames = `_volant_names() {
	local names name
	[ "${COMP_WORDS[0]##*/}" = volant ] || return 1
	names=$("${COMP_WORDS[0]/#\~/$HOME}" names "${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}" "${1//\\/}" 2> /dev/null) || return 1
	COMPREPLY=()
	while read -r name; do
		[ -z "$name" ] || COMPREPLY+=("$name")
	done <<< "$names"
}
`

func bashCompletion(w io.Writer, list []*manual.Command) {
	fmt.Fprint(w, bashHosts, bashNames, `_volant() {
	local cur=${COMP_WORDS[COMP_CWORD]} previous=${COMP_WORDS[COMP_CWORD - 1]} command=${COMP_WORDS[0]##*/}
	local options="" valued="" children="" hosts="" i
	[ "$previous" = "=" ] && previous=${COMP_WORDS[COMP_CWORD - 2]}
	[ "$cur" = "=" ] && cur=""
	case $command in
`)
	for _, alias := range slices.Sorted(maps.Keys(cli.Aliases)) {
		fmt.Fprintf(w, "	%s) command=%s ;;\n", alias, cli.Aliases[alias])
	}
	var all []string
	for _, c := range list {
		all = append(all, strings.TrimPrefix(c.Name, "volant "))
	}
	fmt.Fprintf(w, `	*)
		if [ "$COMP_CWORD" -eq 1 ]; then
			COMPREPLY=($(compgen -W "%s help version" -- "$cur"))
			return
		fi
		command=${COMP_WORDS[1]}
		;;
	esac
	case $command in
	help) children="%s" ;;
`, strings.Join(all, " "), strings.Join(all, " "))
	for _, c := range list {
		options, valued, children := words(c)
		fmt.Fprintf(w, "	%s)\n		options=%q\n		valued=%q\n", strings.TrimPrefix(c.Name, "volant "), strings.Join(options, " "), strings.Join(valued, " "))
		if len(children) > 0 {
			fmt.Fprintf(w, "		children=%q\n", strings.Join(children, " "))
		}
		if takesHosts(c) {
			fmt.Fprint(w, "		hosts=yes\n")
		}
		fmt.Fprint(w, "		;;\n")
	}
	fmt.Fprintf(w, `	esac
	for ((i = 1; i < COMP_CWORD; i++)); do # one of them is enough
		[[ " $children " = *" ${COMP_WORDS[i]} "* ]] && children=""
	done
	[[ " $valued " = *" --on "* && $cur != -* ]] && _volant_names "$cur" && return
	case $previous,$cur in
	-l,* | --limit,* | --host,*) COMPREPLY=($(compgen -W "$(_volant_hosts)" -- "$cur")) ;;
	*,-*) COMPREPLY=($(compgen -W "$options" -- "$cur")) ;;
	*)
		if [[ " $valued " = *" $previous "* ]]; then
			COMPREPLY=($(compgen -f -- "$cur"))
		elif [ -n "$children" ]; then
			COMPREPLY=($(compgen -W "$children" -- "$cur"))
		elif [ -n "$hosts" ]; then
			COMPREPLY=($(compgen -W "$(_volant_hosts)" -- "$cur"))
		else
			COMPREPLY=($(compgen -f -- "$cur"))
		fi
		;;
	esac
}
complete -o filenames -F _volant volant %s
`, strings.Join(slices.Sorted(maps.Keys(cli.Aliases)), " "))
}

// fishHosts is bashHosts for fish.
const fishHosts = `function __volant_hosts
	__volant_names; and return
	set -l inventory
	set -l words (commandline -opc)
	for i in (seq 2 (count $words))
		switch $words[$i]
			case -i --inventory --inventory-file
				set -a inventory -i $words[(math $i + 1)]
			case '--inventory=*' '--inventory-file=*'
				set -a inventory -i (string replace -r '^[^=]*=' '' -- $words[$i])
		end
	end
	timeout 2 volant inventory $inventory --graph 2>/dev/null | string replace -r '^[ |-]*@?(.*?):?$' '$1' | sort -u
end
`

// fishNames is bashNames for fish.
const fishNames = `function __volant_names
	set -l words (commandline -opc)
	set -l current (commandline -ct)
	test (count $words) -gt 1; or return 1
	volant names $words[2..-1] (string split -m 1 = -- "$current") 2>/dev/null
end
complete -c volant -a '(__volant_names)'
`

func fishCompletion(w io.Writer, list []*manual.Command) {
	fmt.Fprint(w, fishNames, fishHosts)
	quote := func(s string) string { return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'" }
	for _, c := range list {
		name := strings.TrimPrefix(c.Name, "volant ")
		fmt.Fprintf(w, "complete -c volant -n __fish_use_subcommand -f -a %s -d %s\n", name, quote(c.Summary))
		where := "-c volant -n " + quote("__fish_seen_subcommand_from "+name)
		fishOptions(w, where, c, quote)
		if list := choices[c.Name]; list != nil {
			unless := "-c volant -n " + quote("__fish_seen_subcommand_from "+name+"; and not __fish_seen_subcommand_from "+strings.Join(list, " "))
			fmt.Fprintf(w, "complete %s -f -a %s\n", unless, quote(strings.Join(list, " ")))
		}
		if takesHosts(c) {
			fmt.Fprintf(w, "complete %s -f -a '(__volant_hosts)'\n", where)
		}
		for _, ch := range c.Children {
			short := ch.Name[strings.LastIndexByte(ch.Name, ' ')+1:]
			fmt.Fprintf(w, "complete %s -f -a %s -d %s\n", where, short, quote(ch.Summary))
			fishOptions(w, "-c volant -n "+quote("__fish_seen_subcommand_from "+name+"; and __fish_seen_subcommand_from "+short), ch, quote)
		}
		for _, alias := range slices.Sorted(maps.Keys(cli.Aliases)) {
			if cli.Aliases[alias] == name {
				fishOptions(w, "-c "+alias, c, quote)
				if takesHosts(c) {
					fmt.Fprintf(w, "complete -c %s -f -a '(__volant_hosts)'\n", alias)
				}
			}
		}
	}
}

func fishOptions(w io.Writer, where string, c *manual.Command, quote func(string) string) {
	for _, g := range c.Groups {
		for _, o := range g.Options {
			line := []string{"complete", where}
			takes := false
			for s := range strings.SplitSeq(strings.TrimSpace(o.Spelling), ", ") {
				s, _, value := strings.Cut(strings.Replace(s, "[no-]", "", 1), "=")
				takes = takes || value
				if long, ok := strings.CutPrefix(s, "--"); ok {
					line = append(line, "-l", long)
				} else {
					line = append(line, "-s", s[1:])
				}
			}
			if strings.Contains(o.Spelling, "--limit=") {
				line = append(line, "-x -a '(__volant_hosts)'")
			} else if option, _, _ := strings.Cut(strings.TrimSpace(o.Spelling), "="); takes && optionCollections[option] != "" {
				line = append(line, "-r -a '(__volant_names)'")
			} else if takes {
				line = append(line, "-r")
			}
			fmt.Fprintf(w, "%s -d %s\n", strings.Join(line, " "), quote(o.Text))
		}
	}
}
