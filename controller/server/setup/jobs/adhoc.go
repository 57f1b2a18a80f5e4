package jobs

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

// AdhocName is the job name of a project's ad hoc commands.
const AdhocName = "adhoc"

// Adhoc says who may run single commands on the hosts of a project, and how these are
// reached.
type Adhoc struct {
	Groups    []string              `yaml:"groups" doc:"Groups from server.yml that can run ad hoc commands, in addition to administrators"`
	Modules   []string              `yaml:"modules" doc:"Additional modules to allow. By default, only modules that run entirely on the hosts are allowed"`
	Inventory []yamlfile.At[string] `yaml:"inventory" doc:"Inventories; default: the inventory in ansible.cfg"`
	Limit     string                `yaml:"limit" doc:"A host pattern that restricts all commands"`
	Forks     int                   `yaml:"forks" doc:"The number of hosts to run on in parallel"`
	Vars      map[string]any        `yaml:"vars" doc:"Extra variables, as with -e"`
	SSHKey    string                `yaml:"ssh_key" doc:"The secret that holds the SSH private key"`
	Vault     []string              `yaml:"vault" doc:"Secrets that hold ansible-vault passwords"`
	Secrets   map[string]string     `yaml:"secrets" doc:"Variables whose values come from server secrets"`
	Env       map[string]EnvVar     `yaml:"env" doc:"Environment variables: values or secrets, also as temporary files"`
	Windows   []yamlfile.At[Window] `yaml:"windows" doc:"Maintenance windows in which commands can run, such as \"sat,sun 01:00-05:00 Europe/Berlin\""`
	Approve   string                `yaml:"approve" doc:"Require approval of each command by another member of this group"`
	Timeout   yamlfile.Duration     `yaml:"timeout" doc:"Stop a command after this duration, such as 2h"`

	ApprovalTimeout yamlfile.Duration `yaml:"approval_timeout" doc:"A request expires if it is not approved within this time; default: 7d"`
	Notify          []string          `yaml:"notify" doc:"Targets that are notified of approvals"`
}

// onHosts are modules that do all their work on the hosts. Others, such as copy, read files of the server or
// evaluate expressions there.
var onHosts = strings.Fields(`apt apt_key apt_repository async_status blockinfile command cron deb822_repository debconf dnf dnf5 dpkg_selections
	file find gather_facts getent git group hostname iptables known_hosts lineinfile mount_facts package package_facts ping pip raw reboot replace
	rpm_key service service_facts setup shell slurp stat subversion systemd systemd_service sysvinit tempfile user wait_for wait_for_connection
	yum yum_repository`)

// OnHosts are the modules that every ad hoc command may have.
func OnHosts() []string { return slices.Clone(onHosts) }

// May reports whether commands may use a module.
func (a *Adhoc) May(module string) bool {
	short := strings.TrimPrefix(strings.TrimPrefix(module, "ansible.builtin."), "ansible.legacy.")
	return slices.Contains(onHosts, short) || slices.Contains(a.Modules, module)
}

// readAdhoc reads the part of the file about ad hoc commands, as one more job.
func readAdhoc(f *yamlfile.File, dir string, top *file) *Job {
	j := &Job{Name: AdhocName, Line: top.Adhoc.Line}
	if top.Defaults.Kind != 0 {
		f.ReadNode(&top.Defaults, j, "defaults")
	}
	asAnsible(&top.Adhoc)
	a := &Adhoc{Inventory: j.Inventory, Vars: j.Vars, SSHKey: j.SSHKey, Vault: j.Vault, Secrets: j.Secrets, Env: j.Env, Forks: j.Forks, Windows: j.Windows, Approve: j.Approve}
	a.ApprovalTimeout, a.Notify = j.ApprovalTimeout, j.Notify
	if top.Adhoc.Kind != yaml.ScalarNode || top.Adhoc.ShortTag() != "!!null" { // adhoc: without anything is for administrators
		f.ReadNode(&top.Adhoc, a, AdhocName)
	}
	if _, both := top.Jobs[AdhocName]; both {
		f.Wrong(top.Adhoc.Line, top.Adhoc.Column, "The job name %s is reserved for ad hoc commands. Rename the job.", AdhocName)
	}
	j = &Job{
		Name: AdhocName, Line: j.Line, Description: "Ad hoc commands", Adhoc: a, Inventory: a.Inventory, Limit: a.Limit, Forks: a.Forks, Vars: a.Vars,
		SSHKey: a.SSHKey, Vault: a.Vault, Secrets: a.Secrets, Env: a.Env, Windows: a.Windows, Approve: a.Approve, Timeout: a.Timeout, Parallel: true, StrictCheck: j.StrictCheck,
	}
	j.ApprovalTimeout, j.Notify = a.ApprovalTimeout, a.Notify
	if len(f.Mistakes()) == 0 {
		j.check(f, dir, &top.Adhoc)
	}
	return j
}
