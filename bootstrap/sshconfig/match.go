package sshconfig

import (
	"errors"
	"fmt"
	"strings"
)

func (r *reading) matchBlock(path string, s statement, outer bool) error {
	words, err := splitWords(s.rest)
	if err != nil {
		return err
	}
	if len(words) == 0 {
		return errors.New("missing criteria for Match")
	}
	r.active = outer
	for len(words) > 0 {
		word, argument, _ := strings.Cut(words[0], "=")
		words = words[1:]
		name, not := strings.CutPrefix(strings.ToLower(word), "!")
		if name != "all" && name != "final" && name != "canonical" {
			for ; argument == "" && len(words) > 0; words = words[1:] {
				argument = strings.TrimPrefix(words[0], "=") // older releases accept "host = web"
			}
			if argument == "" {
				return fmt.Errorf("missing argument for Match %s", name)
			}
		}
		if !r.active && name != "final" { // a command is not run in vain, as with ssh
			continue
		}
		yes, err := r.criterion(name, argument)
		if err != nil {
			return err
		}
		r.active = r.active && yes != not
	}
	r.applied(path, s)
	return nil
}

// criterion says whether one condition holds.
func (r *reading) criterion(name, argument string) (bool, error) {
	t := r.tokens()
	lower := strings.Split(strings.ToLower(argument), ",")
	switch name {
	case "all":
		return true, nil
	case "final":
		r.again = true
		return r.final, nil
	case "canonical":
		return r.final, nil
	case "host":
		return MatchList(strings.ToLower(t.Host), lower), nil
	case "originalhost":
		return MatchList(strings.ToLower(t.Original), lower), nil
	case "user":
		return MatchList(t.User, strings.Split(argument, ",")), nil
	case "localuser":
		return MatchList(r.q.User, strings.Split(argument, ",")), nil
	case "tagged":
		return MatchList(r.a.First("tag"), strings.Split(argument, ",")), nil
	case "exec":
		r.a.exec = true
		if r.q.Exec == nil {
			r.a.guessed = true
			return false, nil
		}
		command, err := t.Percent(argument)
		return err == nil && r.q.Exec(command), err
	case "localnetwork":
		r.a.exec, r.a.guessed = true, true
		return false, nil
	case "version", "sessiontype", "command":
		r.a.guessed = true
		return false, nil
	}
	return false, fmt.Errorf("unsupported Match attribute %s", clip(name))
}
