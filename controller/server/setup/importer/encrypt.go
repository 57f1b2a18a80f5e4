package importer

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/lang/vault"
	"volant/controller/server/setup/jobs"
)

// PasswordFolder is the directory for the vault passwords that a conversion generates.
const PasswordFolder = "imported-secrets"

// maxEncrypted bounds the values of a conversion, each of which takes milliseconds to encrypt.
const maxEncrypted = 20_000

// vaulted is a text that is written with the tag !vault.
type vaulted string

// MarshalYAML implements yaml.Marshaler.
func (v vaulted) MarshalYAML() (any, error) {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!vault", Style: yaml.LiteralStyle, Value: string(v)}, nil
}

// canEncrypt reports whether a scalar still works once it is encrypted. Ansible evaluates no
// template in a vault, so only the text between its expressions can be.
func canEncrypt(_ string, v any) bool {
	return !isTemplate(expression.Regexp().ReplaceAllString(fmt.Sprint(v), " "))
}

// answerPrivateDefaults turns the prompts whose defaults cannot be written into variables, for a
// job that no person starts.
func (c *conversion) answerPrivateDefaults(j *job) {
	for name, p := range j.prompts {
		if c.isPlainAnswer(name, p, p.Default) {
			continue
		}
		// The text of a default is a template too.
		if !everyScalar(name, p.Default, canEncrypt) {
			j.lack(templateOmitted, name)
			continue
		}
		put(&j.vars, name, p.Default)
		delete(j.prompts, name)
	}
}

// answersPrivately reports whether variables give a prompt of j a value that cannot be written as
// its answer.
func (c *conversion) answersPrivately(j *job, vars map[string]any) bool {
	return !everyEntry(vars, func(name string, v any) bool {
		p, asked := j.prompts[name]
		if !asked {
			return true
		}
		becomesRequired := !c.isPlainAnswer(name, p, p.Default)
		return c.isPlainAnswer(name, p, v) && (!becomesRequired || !empty(v))
	})
}

const templateOmitted = "The variable %s was omitted: its template has text that may be a password, and cannot be encrypted. If it has none, convert again with --public."

// encrypter encrypts the values of one project.
type encrypter struct {
	*conversion
	project *project
	secret  vault.Secret       // it has no key until something is encrypted
	texts   map[string]vaulted // by their plain text
	helpers map[string]string  // the names of the helper variables, by their text
	err     error              // the first one
}

// encryptProjects encrypts the projects that have jobs, and returns the files of their passwords.
func (c *conversion) encryptProjects() (passwords []File, _ error) {
	for _, p := range c.projects {
		if len(p.jobs) == 0 {
			continue
		}
		password, err := c.encryptProject(p)
		if err != nil {
			return nil, err
		}
		if password != nil {
			passwords = append(passwords, *password)
		}
	}
	return passwords, nil
}

// encryptProject encrypts or removes all values of a project that are not plain. It returns the
// file of the password, or nil if none is needed.
func (c *conversion) encryptProject(p *project) (*File, error) {
	e := &encrypter{conversion: c, project: p, texts: map[string]vaulted{}, helpers: map[string]string{}}
	for i, f := range p.files {
		if p.private[f.Path] {
			p.files[i].Text = e.encrypt(f.Text)
		}
	}
	for _, j := range p.jobs {
		j.vars = e.variables(j.vars, nil)
		for i := range j.schedules {
			j.schedules[i].Vars = e.variables(j.schedules[i].Vars, j.prompts)
		}
		for _, name := range sortedKeys(j.prompts) {
			if prompt := j.prompts[name]; !c.isPlainAnswer(name, prompt, prompt.Default) {
				prompt.Default, prompt.Needed = nil, true
				j.prompts[name] = prompt
				j.note("The prompt %s is required, because its default may be a password and was omitted. If it is none, convert again with --public.", name)
			}
		}
	}
	if e.err != nil || e.secret.Key == nil {
		return nil, e.err
	}

	for _, j := range p.jobs {
		if j.steps == nil { // the steps decrypt the variables of their workflow
			j.vault = append(slices.Clip(j.vault), e.secret.ID)
		}
	}
	password := &File{Path: PasswordFolder + "/" + e.secret.ID, Text: []byte(string(e.secret.Key) + "\n")}
	c.note("project "+p.name, "Its variables may have passwords, so they are encrypted with ansible-vault. Store %s as the secret %s, and do not commit it. "+
		"To keep variables readable, convert again with --public.", password.Path, e.secret.ID)
	return password, nil
}

// encrypt returns a text in the format of ansible-vault.
func (e *encrypter) encrypt(plain []byte) []byte {
	if e.secret.Key == nil {
		name := e.secretFor(e.project, "vault "+e.project.name, e.project.name+" vault", "the generated ansible-vault password of the project "+e.project.name)
		e.secret = vault.Secret{ID: name, Key: []byte(rand.Text())}
	}
	if e.encrypted++; e.encrypted > maxEncrypted && e.err == nil {
		e.err = fmt.Errorf("it has more than %d values to encrypt; declare some variables with --public", maxEncrypted)
	}
	if e.err != nil {
		return nil
	}
	text, err := vault.New().Encrypt(plain, e.secret, e.secret.ID, nil)
	if err != nil {
		e.err = fmt.Errorf("encrypting a value: %w", err)
	}
	return text
}

// variables returns a copy of variables in which only plain values are readable. Those that answer
// one of the prompts are plain already.
func (e *encrypter) variables(vars map[string]any, prompts map[string]jobs.Prompt) map[string]any {
	out := map[string]any{}
	for _, name := range sortedKeys(vars) {
		if _, asked := prompts[name]; asked || e.isPublic(name) {
			out[name] = vars[name]
		} else {
			out[name] = e.value(name, vars[name], out)
		}
	}
	return out
}

// value returns v with its scalars encrypted. It adds the helper variables that they need to vars.
func (e *encrypter) value(name string, v any, vars map[string]any) any {
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = e.value(name, item, vars)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, key := range sortedKeys(v) {
			out[key] = e.value(key, v[key], vars)
		}
		return out
	}

	text, isText := v.(string)
	switch {
	case isHarmless(name, v):
		return v
	case !isText: // a vault holds only text
		return "{{ " + e.helper(fmt.Sprint(v), vars) + " | from_json }}"
	case isTemplate(text):
		return e.template(text, vars)
	}
	return e.text(text)
}

// template returns a template in which helper variables stand for the text between the expressions.
func (e *encrypter) template(text string, vars map[string]any) string {
	var out strings.Builder
	expressions := expression.Regexp().FindAllString(text, -1)
	for i, between := range expression.Regexp().Split(text, -1) {
		if between != "" {
			out.WriteString("{{ " + e.helper(between, vars) + " }}")
		}
		if i < len(expressions) {
			out.WriteString(expressions[i])
		}
	}
	return out.String()
}

// helper adds a variable with an encrypted text to vars, and returns its name.
func (e *encrypter) helper(text string, vars map[string]any) string {
	if e.helpers[text] == "" {
		e.helpers[text] = fmt.Sprint("imported_value_", len(e.helpers)+1)
	}
	vars[e.helpers[text]] = e.text(text)
	return e.helpers[text]
}

func (e *encrypter) text(plain string) vaulted {
	if e.texts[plain] == "" {
		e.texts[plain] = vaulted(e.encrypt([]byte(plain)))
	}
	return e.texts[plain]
}
