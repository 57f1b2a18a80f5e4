// Package plugins runs the Python filter, test, lookup, action, inventory and
// vars plugins that projects, roles and collections provide, in helper processes
// of the controller's own ansible-core. See docs/adr/0003-python-plugins.md.
//
// # Protocol
//
// A frame is 4 bytes of length, big endian, and a JSON object. The first frame
// to a helper says where things are ("path", "collections"); then each frame
// has an "op": dirs, find, filter, test, lookup, action, wants, inventory, vars,
// cache, setting, become_variables, become, elsewhere, disconnect; fork, reap, reset (worker.go).
// The answer is one frame with "value", "error" (exceptions, outermost first) or
// "undefined" (the hint). Before it the helper may send any number of "note"
// frames (messages to show) and of "ask" frames (variable, names, has, ref, hosts,
// known, entity, decrypt; module, raw, put, get, reset; and for objects.py describe, login,
// command_line, vault_ids, vault_password), each of which gets one
// frame with "value", "missing" or "error", possibly after nested calls. A call or answer that
// holds text of a managed host has "own", the texts in it that are the operator's;
// the helper then watches what the plugin does, and answers "refused" (kind, name)
// when the host chose a file or command. Values are JSON; what
// JSON lacks is an object {"~": KIND, "v": VALUE}. Frames are at most 64 MiB.
//
// A frame that starts with "#" and an ID of 8 bytes defines a large value, which later frames name
// with the kind "kept" (kept.go). A fork of a warm process first sends "stand_in" (warm.go).
//
// The process of the callbacks is told of events (callbackevents.go) and does not
// answer them; it says how many it is done with. It answers sync with the variables that
// callbacks have set.
package plugins
