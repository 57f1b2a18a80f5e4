package helpcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
	"volant/internal/lazyregexp"
	"volant/internal/manual"
)

// NamesCommand is volant names WORD... PREFIX, which completion scripts call with the
// words before the cursor. It prints the names from a saved server that can follow and start with
// PREFIX. It fails if no such name belongs there.
var NamesCommand = &cli.Command{Run: namesMain, Hidden: true}

const (
	namesTimeout = 2 * time.Second
	recentNames  = 100 // of a collection that grows with time
)

// optionCollections has the collection of the API from which an option takes its value.
var optionCollections = map[string]string{
	"--job": "jobs", "--project": "projects", "--group": "groups", "--host": "hosts", "--limit": "hosts", "-l": "hosts",
}

// argumentCollections has the same for arguments, by the command and the end of its usage line.
var argumentCollections = map[string]string{
	"playbook PLAYBOOK": "jobs", "plan PLAYBOOK": "jobs", "jobs PROJECT/JOB": "jobs", "updates PROJECT/JOB": "jobs",
	"revisions JOB": "jobs", "rollback JOB": "jobs", "sync PROJECT": "projects", "hosts HOST": "hosts", "updates HOST": "hosts",
	"requests ID": "requests", "pipeline ID": "pipelines", "findings ID": "findings", "findings MARK": "marks", "holds ID": "holds",
	"runs RUN": "runs", "undo RUN": "runs", "notifications TARGET": "notification-targets",
}

// localCommands use a server only with --on.
var localCommands = []string{"playbook", "plan", "adhoc", "ask", "undo", "runs"}

// plainName matches the names that a shell cannot take for code or an option.
var plainName = lazyregexp.New(`^[\pL\pN_][\pL\pN_ ./:@+-]*$`)

func namesMain(ctx context.Context, p *cli.Process, args []string) error {
	notApplicable := &cli.Exit{Code: 1}
	if len(args) < 2 {
		return notApplicable
	}
	page, err := CommandPage(p, args[0], "volant "+args[0])
	if err != nil {
		return notApplicable
	}
	address, collection := nameSource(page, joinWords(args[1:len(args)-1]))
	if address == "" || collection == "" {
		return notApplicable
	}

	logins, err := p.Logins()
	if err != nil {
		return err
	}
	if address == cli.DefaultServer {
		address = logins.Default
	}
	if logins.Tokens[address] == "" { // a key press calls no server that the user has not logged in to
		return nil
	}
	return printNames(ctx, p, &client.Client{Server: record.Server{URL: address}, Token: logins.Tokens[address]}, collection, args[len(args)-1])
}

// joinWords restores the words that bash has split at = and :.
func joinWords(parts []string) (joined []string) {
	isSeparator := func(part string) bool { return part == "=" || part == ":" }
	for i, part := range parts {
		if i > 0 && (isSeparator(part) || isSeparator(parts[i-1])) {
			joined[len(joined)-1] += part
		} else {
			joined = append(joined, part)
		}
	}
	return joined
}

// nameSource returns the server and the collection that have the word after typed, or "".
func nameSource(page *manual.Command, typed []string) (address, collection string) {
	command := strings.TrimPrefix(page.Name, "volant ")
	_, valued, _ := words(page)
	if slices.Contains(valued, "--on") && !slices.Contains(localCommands, command) {
		address = cli.DefaultServer
	}
	var arguments []string
	for i := 0; i < len(typed); i++ {
		option, text, _ := strings.Cut(typed[i], "=")
		if !strings.HasPrefix(option, "-") {
			arguments = append(arguments, typed[i])
		} else if text == "" && slices.Contains(valued, option) {
			if i++; i == len(typed) {
				return address, optionCollections[option]
			}
			text = typed[i]
		}
		if option == "--on" {
			address = strings.TrimSuffix(text, "/")
		}
	}

	action, given := page.Find(arguments)
	if len(given) > 0 || len(action.Children) > 0 {
		return "", ""
	}
	usage := strings.Fields(action.Usage[0])
	return address, argumentCollections[command+" "+strings.Trim(usage[len(usage)-1], "[].")]
}

func printNames(ctx context.Context, p *cli.Process, c *client.Client, collection, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	query, limit := url.Values{}, 0
	if collection == "hosts" && prefix != "" {
		query.Set("q", prefix)
	}
	if slices.Contains([]string{"runs", "requests", "pipelines"}, collection) {
		limit = recentNames
	}
	items, _, _ := c.List(ctx, collection, query, limit) // after an error, nothing is offered
	for _, text := range items {
		var item struct {
			ID            json.RawMessage // a number or a string
			Project, Name string
		}
		if err := json.Unmarshal(text, &item); err != nil {
			return err
		}
		name := cmp.Or(strings.Trim(string(item.ID), `"`), item.Name)
		if collection == "jobs" {
			name = item.Project + "/" + item.Name
		}
		if strings.HasPrefix(name, prefix) && plainName.MatchString(name) {
			fmt.Fprintln(p.Stdout, name)
		}
	}
	return nil
}
