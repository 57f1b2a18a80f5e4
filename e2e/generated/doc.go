// Package generated generates whole projects (playbooks, roles, inventories, options) from a seed,
// runs each with ansible-core and with Volant, and minimizes those whose results differ.
package generated
