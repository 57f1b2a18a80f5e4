package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
	"volant/internal/lazyregexp"
)

// credential is an AWX credential in use by a job.
type credential struct {
	*awx
	p         *project
	j         *job
	title, id string
	inputs    map[string]any  // nil if the export lacks the credential
	hidden    map[string]bool // the inputs that its type declares as secret
	source    bool            // it belongs to an inventory source
}

// builtinEnv lists the environment of AWX's own credential types as VARIABLE=input. A variable
// with ? is set only if the input is, and one with < is the path of a file.
var builtinEnv = map[string]string{
	"Amazon Web Services":                      "AWS_ACCESS_KEY_ID=username AWS_SECRET_ACCESS_KEY=password ?AWS_SECURITY_TOKEN=security_token ?AWS_SESSION_TOKEN=security_token",
	"Microsoft Azure Resource Manager":         "AZURE_SUBSCRIPTION_ID=subscription ?AZURE_CLOUD_ENVIRONMENT=cloud_environment",
	"Google Compute Engine":                    "GCE_EMAIL=username GCE_PROJECT=project GCP_PROJECT=project",
	"VMware vCenter":                           "VMWARE_HOST=host VMWARE_USER=username VMWARE_PASSWORD=password",
	"OpenStack":                                "",
	"OpenShift or Kubernetes API Bearer Token": "K8S_AUTH_HOST=host K8S_AUTH_API_KEY=bearer_token ?<K8S_AUTH_SSL_CA_CERT=ssl_ca_cert",

	"Network": "ANSIBLE_NET_USERNAME=username ?ANSIBLE_NET_PASSWORD=password ?<ANSIBLE_NET_SSH_KEYFILE=ssh_key_data ?ANSIBLE_NET_AUTHORIZE=authorize ?ANSIBLE_NET_AUTH_PASS=authorize_password",
}

// login gives a job the credential that k names. source says that it is one of an inventory source.
func (a *awx) login(p *project, j *job, k *object, source bool) {
	c := &credential{awx: a, p: p, j: j, source: source, hidden: map[string]bool{"ssh_key_data": true, "ssl_ca_cert": true}}
	c.title, c.id = identity(k)
	kind := k.object("credential_type")
	name := kind.text("name")
	c.id += "\x00" + name // names are unique only within a type
	if o := a.credential[c.id]; o != nil {
		c.inputs = map[string]any{}
		maps.Copy(c.inputs, o.object("inputs").fields)
	}
	if a.ambiguous[c.id] {
		j.lack("The export has several credentials named %s and does not say which one it uses. Check its secrets and env.", c.title)
	}
	_, builtin := builtinEnv[name]
	switch custom := a.typeOf["\x00"+name]; {
	case kind.text("kind") == "ssh":
		c.machine()
	case kind.text("kind") == "vault":
		j.vault = append(j.vault, c.secret("", "ansible-vault password"))
	case custom != nil:
		c.custom(custom)
	case builtin:
		c.builtin(name)
	default:
		j.note("The credential %s was omitted: the export does not define its type %q. Add the values that the playbook needs under env or secrets.", c.title, name)
	}
}

func (c *credential) has(input string) bool { return !empty(c.inputs[input]) }

func (c *credential) secret(part, what string) string {
	return c.secretFor(c.p, "credential "+c.id+part, c.title+part, "the "+what+" of the credential "+c.title)
}

// input returns the value of an input, or the secret that stands for it.
func (c *credential) input(name string) envVar {
	text, public := c.public(name)
	if !public {
		return envVar{Secret: c.secret(" "+name, "input "+name)}
	}
	return envVar{Value: text}
}

// public returns the text of an input, unless it is secret or unknown. Some releases of awxkit
// export secrets as empty strings.
func (c *credential) public(name string) (string, bool) {
	v, set := c.inputs[name]
	if on, ok := v.(bool); ok {
		return map[bool]string{true: "True", false: "False"}[on], true
	}
	if !set || v == nil {
		return "", c.inputs != nil && !c.hidden[name] && !holdsSecret(name, "x")
	}
	return fmt.Sprint(v), !c.hidden[name] && !holdsSecret(name, v) && !holdsSecret(name, "x")
}

func (c *credential) set(name string, v envVar) {
	old, ok := c.j.env[name]
	v.source = old.source
	if ok && old != v && (old.source || c.source) {
		c.j.lack("The credential %s conflicts with another one in %s: a run and its inventory share one environment.", c.title, name)
	}
	v.source = v.source || c.source
	c.j.setEnv(name, v)
}

func (c *credential) machine() {
	if _, key := c.inputs["ssh_key_data"]; c.has("ssh_key_data") || c.inputs == nil || key && !c.has("password") {
		c.j.sshKey = c.secret("", "private SSH key")
	}
	for _, s := range []struct{ input, env, variable, part, what string }{
		{"password", connectionPassword, "ansible_password", " password", "password"},
		{"become_password", becomePassword, "ansible_become_password", " become", "become password"},
		{"ssh_key_unlock", "ANSIBLE_PRIVATE_KEY_PASSPHRASE", "ansible_ssh_private_key_passphrase", " passphrase", "key passphrase"},
	} {
		if c.inputs[s.input] == "ASK" {
			c.j.ask(s.variable, jobs.Prompt{Text: "The " + s.what, Type: jobs.Secret, Needed: true})
			c.j.note("The prompt %s overrides that variable on every host. In AWX, a host's own value took precedence.", s.variable)
		} else if c.has(s.input) {
			c.set(s.env, envVar{Secret: c.secret(s.part, s.what), File: strings.HasSuffix(s.env, "_FILE")})
		}
	}
	if c.inputs == nil {
		delete(c.j.env, remoteUser)
		c.j.lack("The credential %s is not in the export. Set its user and become settings under env.", c.title)
	}
	c.variables("?ANSIBLE_REMOTE_USER=username ?ANSIBLE_BECOME_METHOD=become_method ?ANSIBLE_BECOME_USER=become_username")
}

// variables sets the variables of a list in the form of builtinEnv.
func (c *credential) variables(list string) {
	for pair := range strings.FieldsSeq(list) {
		name, input, _ := strings.Cut(pair, "=")
		if name[0] == '?' && !c.has(input) {
			continue
		}
		v := c.input(input)
		if !addressOrName.MatchString(v.Value) && !c.isPublic(strings.TrimLeft(name, "?<")) { // a URL may have a login
			v = envVar{Secret: c.secret(" "+input, "input "+input)}
		}
		v.File = strings.Contains(name, "<")
		c.set(strings.TrimLeft(name, "?<"), v)
	}
}

func (c *credential) builtin(kind string) {
	c.hidden["username"] = kind == "Amazon Web Services" // the access key
	c.variables(builtinEnv[kind])
	switch kind {
	case "Microsoft Azure Resource Manager":
		if c.inputs == nil || c.has("client") && c.has("tenant") {
			c.variables("AZURE_CLIENT_ID=client AZURE_TENANT=tenant AZURE_SECRET=secret")
		} else {
			c.variables("AZURE_AD_USER=username AZURE_PASSWORD=password")
		}
	case "Google Compute Engine":
		file := envVar{Secret: c.secret("", "service account file, in JSON,"), File: true}
		c.set("GCE_CREDENTIALS_FILE_PATH", file)
		c.set("GCP_SERVICE_ACCOUNT_FILE", file)
		c.set("GCP_AUTH_KIND", envVar{Value: "serviceaccount"})
	case "VMware vCenter":
		c.j.note("The certificate of vCenter is verified, which AWX does not do by default. VMWARE_VALIDATE_CERTS under env changes that.")
	case "OpenStack":
		c.variables("OS_AUTH_URL=host OS_USERNAME=username OS_PASSWORD=password OS_PROJECT_NAME=project ?OS_PROJECT_DOMAIN_NAME=project_domain_name ?OS_DOMAIN_NAME=domain ?OS_REGION_NAME=region")
		c.j.note("The credential %s sets OS_ variables instead of a clouds.yaml. Tasks must not name the cloud devstack.", c.title)
	case "OpenShift or Kubernetes API Bearer Token":
		if c.inputs["verify_ssl"] == false {
			c.set("K8S_AUTH_VERIFY_SSL", envVar{Value: "False"})
		}
	}
}

var (
	placeholder = lazyregexp.New(`\{\{\s*(\w+)\s*\}\}`)
	fileName    = lazyregexp.New(`^\{\{\s*(?:tower|awx)\.filename(\.\w+)?\s*\}\}$`)
)

// custom applies the injectors of a custom credential type.
func (c *credential) custom(kind *object) {
	for _, f := range kind.object("inputs").objects("fields") {
		id := f.text("id")
		c.hidden[id] = f.flag("secret")
		if _, set := c.inputs[id]; !set && c.inputs != nil && f.text("type") == "boolean" { // AWX does not inject defaults
			c.inputs[id] = false
		}
	}
	injectors := kind.object("injectors")
	env, vars := injectors.object("env"), injectors.object("extra_vars")
	value := func(name, template string) envVar {
		m := fileName.FindStringSubmatch(template)
		if m == nil {
			return c.render(name, template)
		}
		v := c.render("file"+m[1], injectors.object("file").word("template"+m[1]))
		v.File = true
		return v
	}
	embedded := func(name, template string) bool {
		if fileName.MatchString(template) || !strings.Contains(template, "tower.filename") && !strings.Contains(template, "awx.filename") {
			return false
		}
		c.j.lack("%s of the credential %s was omitted: a file path must be the entire value.", name, c.title)
		return true
	}
	for _, name := range sortedKeys(env.fields) {
		if !embedded(name, env.word(name)) {
			c.set(name, c.unlessPlain(name, value(name, env.word(name))))
		}
	}
	if c.source { // AWX gives inventory updates no variables
		return
	}
	for _, name := range sortedKeys(vars.fields) {
		template, ok := vars.get(name).(string)
		if !ok || !variableName.MatchString(name) {
			c.j.lack("The variable %s of the credential %s was omitted: it is nested, or its name is a template.", name, c.title)
			continue
		}
		if embedded(name, template) {
			continue
		}
		v := value(name, template)
		if v.File {
			c.set("CREDENTIAL_FILE_"+name, c.unlessPlain(name, v))
			v = envVar{Value: "{{ lookup('env', 'CREDENTIAL_FILE_" + name + "') }}"}
		}
		delete(c.j.vars, name)
		delete(c.j.secrets, name)
		if v.Secret != "" {
			put(&c.j.secrets, name, v.Secret)
		} else {
			put(&c.j.vars, name, any(v.Value))
		}
	}
}

// unlessPlain returns a secret in place of a value that may be a password. The author of a
// credential type may not have marked it as one, and the environment cannot be encrypted.
func (c *credential) unlessPlain(name string, v envVar) envVar {
	if v.Secret != "" || c.isPlain(name, v.Value) {
		return v
	}
	return envVar{Secret: c.secret(" "+name, "rendered template for "+name), File: v.File}
}

// render fills in a template of an injector. If it needs a secret or more of Jinja than
// placeholders, the whole result becomes a secret.
func (c *credential) render(name, template string) envVar {
	if m := placeholder.FindStringSubmatch(template); m != nil && m[0] == template {
		if v := c.input(m[1]); !strings.Contains(v.Value, "{") {
			return v
		}
	}
	known, size := true, 0
	text := placeholder.ReplaceAllStringFunc(template, func(s string) string {
		text, public := c.public(strings.Trim(s, "{} \t\r\n"))
		if size += len(text); !public || size > jobs.MaxEnvValue {
			known, text = false, ""
		}
		return text
	})
	jinja := slices.ContainsFunc([]string{"{{", "{%", "{#"}, func(s string) bool { return strings.Contains(text, s) })
	if known && !jinja && !holdsSecret(name, text) && !secretNames.MatchString(text) {
		return envVar{Value: text}
	}
	return envVar{Secret: c.secret(" "+name, "rendered template for "+name)}
}
