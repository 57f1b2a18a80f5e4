package compat

// Switch is one difference between ansible-core versions. Its value is the minor version that
// introduced it, so switches of one version are equal: pass them to [Behavior.Has] and nothing else.
type Switch int

// Tasks: results, conditionals, loops and retries.
const ()

// Plays, roles, includes, variables and inventories.
const ()

// Filters, tests and lookups.
const ()

// Output, settings and command lines.
const ()

// Secrets.
const ()

// Actions.
const ()

// Python plugins and the way Python modules are started. These follow the installed ansible-core.
const ()

// Native modules and facts. These follow the installed ansible-core, as its Python modules do.
const ()
