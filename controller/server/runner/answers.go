package runner

import "fmt"

// A single server keeps secret answers in memory. Where another server may run the request, they
// are in its row, encrypted, until it ends.

// sealAnswers puts secret answers into the request, if servers share the queue.
func (r *Runner) sealAnswers(q *Request, secret map[string]string) (err error) {
	if len(secret) > 0 && r.Cluster.Sealer != nil {
		q.sealed, err = r.Cluster.Sealer.Seal(q.answersLabel(), secret)
	}
	return err
}

// answers are the secret answers of a request; nil if this server does not have them.
func (r *Runner) answers(q *Request) (secret map[string]string) {
	if q.sealed != "" && r.Cluster.Sealer.Open(q.answersLabel(), q.sealed, &secret) == nil {
		return secret
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.secrets[q.ID]
}

// answersLabel keeps sealed answers from being moved to another job or to other hosts.
func (q *Request) answersLabel() string {
	var command Command
	if q.Options.Command != nil {
		command = *q.Options.Command
	}
	return fmt.Sprintf("answers %q %q", []string{q.Project, q.Job, q.Options.Limit, command.Pattern, command.Module}, q.Options.Hosts)
}
