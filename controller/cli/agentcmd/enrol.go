//go:build linux && !portable

package agentcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/servecmd"
	"volant/controller/engine/run"
	"volant/controller/server"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/internal/plural"
	"volant/wire/session"
)

// onServer carries out enroll, admit or configure, which work on the database of a server.
func onServer(ctx context.Context, p *cli.Session, opt *agentOptions) (err error) {
	dir, err := servecmd.ServerDir(p, opt.ServerDir)
	if err != nil {
		return err
	}
	set, err := settings.Read(dir)
	if err != nil {
		return err
	}
	if set.Relay.Address == "" {
		return fmt.Errorf("the server has no relay for outbound agents; set relay in %s", filepath.Join(dir, settings.Name))
	}
	db, err := servecmd.ServerDatabase(ctx, dir, set, "--server-dir")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	enrolled := relay.NewHosts(db, servecmd.ServerLog(p))
	enrolled.Projects = projects.New(projects.Config{Dir: dir, DB: db, Settings: set, Log: enrolled.Log})
	if opt.Action == "enroll" {
		return enrolHosts(ctx, p, opt, enrolled)
	}
	ctx = auth.With(ctx, &model.User{Name: run.UserName()})
	names := append([]string{opt.Pattern}, opt.More...)
	switch {
	case opt.Action == "configure":
		err = enrolled.Configure(ctx, names, opt.configure)
	case opt.Withdraw:
		err = enrolled.Admit(ctx, names, relay.RemoveJobs(opt.Job))
	default:
		err = enrolled.Admit(ctx, names, relay.AddJobs(opt.Job))
	}
	if errors.As(err, new(auth.InputError)) {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	return err
}

// configure is the relay.HostChange of volant agent configure.
func (o *enrolOptions) configure(h *model.EnrolledHost) error {
	for _, group := range o.RemoveGroup {
		if !slices.Contains(h.Groups, group) {
			return auth.InputError(fmt.Sprintf("The host is not in the group %.120q.", group))
		}
	}
	for _, name := range o.RemoveVar {
		if _, has := h.Variables[name]; !has {
			return auth.InputError(fmt.Sprintf("The host has no variable %.120q.", name))
		}
	}
	h.Groups = slices.DeleteFunc(h.Groups, func(group string) bool { return slices.Contains(o.RemoveGroup, group) })
	h.Groups = append(h.Groups, o.Group...)
	maps.DeleteFunc(h.Variables, func(name string, _ any) bool { return slices.Contains(o.RemoveVar, name) })
	variables, err := relay.ParseVariables(o.Var...)
	maps.Copy(h.Variables, variables)
	return err
}

// enrolHosts prints the command that installs the agent on a host that accepts no inbound connections.
func enrolHosts(ctx context.Context, p *cli.Session, opt *agentOptions, enrolled *relay.Hosts) error {
	key, err := server.RelayKey(enrolled.Projects.Dir)
	if err != nil {
		return err
	}
	identity, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	variables, err := relay.ParseVariables(opt.Var...)
	if err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	until := time.Now().Add(opt.Within)
	link := &model.Enrollment{
		Hosts: opt.Hosts, Groups: opt.Group, Project: opt.Project, Expires: until, Who: run.UserName(),
		Jobs: opt.Job, Names: opt.Name, Replaces: opt.Replace, Ephemeral: opt.Ephemeral, Proof: opt.RequireProof, Variables: variables,
	}
	token, err := enrolled.Enroll(ctx, link)
	if err != nil {
		return &cli.Exit{Code: run.CodeUsage, Err: err}
	}
	command, err := relay.Command(enrolled.Projects.Settings.Relay.Address, identity, token)
	if err != nil {
		return err
	}
	if opt.Wait {
		command += " -s -- --wait"
	}
	if link.Replaces != "" {
		old, err := enrolled.DB.LastHostNamed(ctx, link.Replaces)
		if err != nil {
			return err
		}
		for _, note := range replacementNotes(link, old) {
			_, _ = fmt.Fprintln(p.Stderr, note)
		}
	}
	_, _ = fmt.Fprintln(p.Stdout, command)
	_, err = fmt.Fprintf(p.Stderr, "Run this command on the host. It is valid for %s until %s.\n", plural.Count(opt.Hosts, "host"), until.Format("2 January 2006 15:04"))
	return err
}

// replacementNotes says what the host of a link does not inherit from the one that it replaces,
// which may be nil.
func replacementNotes(link *model.Enrollment, old *model.EnrolledHost) (notes []string) {
	if old == nil {
		return nil
	}

	note := func(option, kind string, given, had []string) {
		lost := model.Without(had, slices.Sorted(slices.Values(given)))
		if len(given) > 0 && len(lost) > 0 {
			notes = append(notes, fmt.Sprintf("%s replaces all %s of %s. The new host will not have: %s.", option, kind, old.Name, strings.Join(lost, ", ")))
		}
	}
	note("--group", "groups", link.Groups, old.Groups)
	note("--var", "variables", link.Variables.Names(), old.Variables.Names())
	note("--job", "jobs", link.Jobs, old.Jobs)
	return notes
}
