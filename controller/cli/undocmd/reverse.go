package undocmd

import (
	"strings"

	"volant/controller/change/summary"
	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/internal/py/shlex"
)

// unrecorded returns what another command cannot take from the record of this one: the options that
// ask for a secret, and the names of those whose values are not kept.
func (o *hostOptions) unrecorded() (options, secret []string) {
	recorded := *o
	recorded.Inventory = nil
	recorded.ExtraVars = nil
	for _, v := range o.ExtraVars {
		recorded.ExtraVars = append(recorded.ExtraVars, record.Arguments([]string{"-e", v})[1])
	}

	for _, option := range new(hostOptions).inherit(&recorded) {
		id, isVault := strings.CutPrefix(option, "--vault-id ")
		switch {
		case strings.HasPrefix(option, "--ask-"):
			options = append(options, option)
		case isVault && strings.HasPrefix(vaultSource(id), "prompt"):
			options = append(options, "--vault-id", id)
		default:
			secret = append(secret, option)
		}
	}
	return options, secret
}

// reverseWith sets the command that reverses the undo, if that has changed something.
func (o *outcome) reverseWith(options, secret []string) {
	o.reverse = summary.ReverseCommand(o.own, o.hosts)
	if o.reverse == "" {
		return
	}

	for _, option := range options {
		o.reverse += " " + shlex.Quote(option)
	}
	o.secretOptions = secret
}

func sayReverse(j *cli.Session, opt *undoOptions, o outcome) {
	if o.reverse == "" {
		return
	}

	say(j, opt, "To reverse this undo: %s", o.reverse)
	saySecretOptions(j, opt, o.secretOptions)
	if limit := summary.ReverseLimit(o.hosts); limit != "" {
		say(j, opt, "%s", limit)
	}
}

func saySecretOptions(j *cli.Session, opt *undoOptions, options []string) {
	if len(options) > 0 {
		say(j, opt, "Add these options again if they are needed to reach the hosts: %s", strings.Join(options, ", "))
	}
}
