// Package hostenv reads the host settings that a new process would read: the time zone, host names, trusted
// certificates, and the files that configure sessions and interpreters.
//
// ansible-core starts a process for each module, which reads all of this again. An agent runs for weeks, so
// everything here is cached only while its files are unchanged.
package hostenv
