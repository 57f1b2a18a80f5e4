// Package status decides the status of a host in a job. All functions are pure.
//
// [Facts] are the last run or check on the host, and the events that stand. [Facts.Record] ends
// events by one rule: a later complete run ends them, and a later check does as far as it has
// evaluated the tasks in doubt. [Of] walks the ordered table [Rules]. In sync needs proof, so a
// host that no rule matches, or that has an event of an unknown kind, is Unknown.
//
// Package runindex stores the facts that follow from runs, and package reconcile those that it sees
// between runs. Package store keeps the result of Of as a cache, and is its only writer.
package status
