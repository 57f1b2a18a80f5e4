package clientcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/client"
	"volant/internal/manual"
)

var loginFiles = []manual.Item{
	{Term: "~/.config/volant/logins.json", Text: "The saved servers and their tokens, readable only by you. To change the location, set XDG_CONFIG_HOME."},
}

// LoginCommand is volant login.
var LoginCommand = &cli.Command{
	Run: loginMain,
	Page: manual.Page{
		Summary: "save a server and a token for the other commands",
		Text: []string{
			"Asks for a token from your account page, which you can open on any machine, also with single sign-on. With --user, it asks for your password instead and creates a token for 90 days. Without a terminal, it reads either from standard input.",
			"Commands that need a server then use this one. Local commands, such as volant playbook and volant runs, use it only with --on default.",
		},
		Environment: cli.ConfigEnvironment, Files: loginFiles, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant login https://volant.example.com", Text: "paste a token"},
			{Term: "volant login https://volant.example.com --user ana", Text: "log in with a local or LDAP password"},
		},
		See: []string{"volant logout", "volant status"},
	},
}

// LogoutCommand is volant logout.
var LogoutCommand = &cli.Command{
	Run: logoutMain,
	Page: manual.Page{
		Summary: "remove a saved server and its token",
		Text:    []string{"Revokes a token that volant login created. A pasted token stays valid."},
		Files:   loginFiles, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant logout", Text: "log out of the default server"}},
		See:      []string{"volant login"},
	},
}

type loginOptions struct {
	User      *string `placeholder:"NAME" help:"Log in with the password of this user, and create a token."`
	PlainHTTP bool    `name:"plain-http" help:"Allow http:// for another machine. Use only on a trusted network."`
	URL       string  `arg:"" help:"The address of the server."`
}

// server checks the options, and returns a client without a token.
func (o *loginOptions) server() (*client.Client, error) {
	c := &client.Client{}
	if err := c.Parse(o.URL); err != nil {
		return nil, cli.UsageError("%s", err)
	}
	u, _ := url.Parse(c.URL)                    // it is valid
	address, _ := netip.ParseAddr(u.Hostname()) // zero for a name
	local := u.Hostname() == "localhost" || address.IsLoopback()
	switch {
	case strings.ContainsAny(c.URL, "?#"):
		return nil, cli.UsageError("the server URL must not have a query or a fragment")
	case u.Scheme == "http" && !local && !o.PlainHTTP:
		return nil, cli.UsageError("http:// would send your credentials unencrypted; use https://, or --plain-http on a trusted network")
	case o.User != nil && *o.User == "":
		return nil, cli.UsageError("--user is empty")
	}
	return c, nil
}

func loginMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt loginOptions
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	c, err := opt.server()
	if err != nil {
		return err
	}
	if _, err := p.Logins(); err != nil { // before anything is typed
		return err
	}
	if opt.User != nil {
		c.Token, err = tokenForPassword(ctx, p, c, *opt.User)
	} else {
		c.Token, err = pastedToken(ctx, p, c)
	}
	if err != nil {
		return err
	}
	var me account
	if err := c.Get(ctx, "account", &me); err != nil {
		return err
	}
	if me.Name == "" {
		return fmt.Errorf("%s is not a Volant server", c.URL)
	}

	logins, err := p.Logins()
	if err != nil {
		return err
	}
	previous := logins.Remove(c.URL)
	logins.Default, logins.Tokens[c.URL] = c.URL, c.Token
	if opt.User != nil || previous == c.Token {
		logins.Created = append(logins.Created, c.URL)
	}
	if err := p.SaveLogins(logins); err != nil {
		return err
	}
	if previous != "" && previous != c.Token {
		if err := revoke(ctx, c.URL, previous); err != nil {
			fmt.Fprintln(p.Stderr, "Warning: the previous login is replaced, but", err)
		}
	}
	_, err = fmt.Fprintf(p.Stdout, "Logged in to %s as %s.\n", c.URL, me)
	return err
}

// account is the caller.
type account struct {
	Name, Role string
	Scope      model.Scope `json:"token_scope"`
}

func (a account) String() string {
	rights := a.Role
	if a.Scope != model.ScopeAdmin {
		rights = "scope " + string(a.Scope)
	}
	return record.Cell(a.Name + " (" + rights + ")")
}

func pastedToken(ctx context.Context, p *cli.Process, c *client.Client) (string, error) {
	text, err := p.ReadSecret(ctx, "Create a token with the scope admin at "+c.URL+"/account#tokens\nToken: ", "token")
	token := strings.TrimSpace(text)
	if err == nil && !strings.HasPrefix(token, "volant_") { // it may be another secret
		return "", errors.New("a token starts with volant_; to log in with a password, use --user NAME")
	}
	return token, err
}

func tokenForPassword(ctx context.Context, p *cli.Process, c *client.Client, user string) (string, error) {
	password, err := p.ReadSecret(ctx, "Password: ", "password")
	if err != nil {
		return "", err
	}
	machine, _ := os.Hostname() // it only helps to recognize the token
	name := fmt.Sprintf("volant login on %.60s (%.6s)", machine, rand.Text())
	return c.CreateToken(ctx, user, password, client.NewToken{Name: name, Scope: string(model.ScopeAdmin)})
}

func logoutMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		URL *string `arg:"" optional:"" help:"The address of the server. Default: that of the latest login."`
	}
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	logins, err := p.Logins()
	if err != nil {
		return err
	}
	address := strings.TrimSuffix(*cmp.Or(opt.URL, &logins.Default), "/")
	switch {
	case len(logins.Tokens) == 0:
		return errors.New("you are not logged in")
	case logins.Tokens[address] == "":
		return cli.UsageError("specify one of the saved servers: %s", strings.Join(slices.Sorted(maps.Keys(logins.Tokens)), ", "))
	}
	created := logins.Remove(address)
	if err := p.SaveLogins(logins); err != nil {
		return err
	}
	if created == "" {
		_, err = fmt.Fprintf(p.Stdout, "Logged out. To revoke the token too, delete it at %s/account#tokens\n", address)
		return err
	}
	if err := revoke(ctx, address, created); err != nil {
		return fmt.Errorf("the login is removed from this machine, but %w", err)
	}
	_, err = fmt.Fprintln(p.Stdout, "Logged out. The server no longer accepts the token.")
	return err
}

func revoke(ctx context.Context, address, token string) error {
	c := &client.Client{Server: record.Server{URL: address}, Token: token}
	if err := c.RevokeToken(ctx); err != nil {
		return fmt.Errorf("its token was not revoked (%w); delete it at %s/account#tokens", err, address)
	}
	return nil
}
