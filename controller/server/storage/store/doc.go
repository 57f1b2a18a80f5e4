// Package store is the database of the server: SQLite in one file, or PostgreSQL, which
// several servers can share. It has all SQL of the server, in one file for each table;
// the files in migrations create the tables.
//
// The SQL is what both engines have in common: BIGINT, times as milliseconds since 1970,
// $1 for arguments, numbered in the order in which they first appear. Text sorts by its
// bytes on both.
//
// Outside a transaction, a query of project data sees only the rows that the model.Permissions of
// its context may view. A transaction sees all rows, so check the permissions before showing what
// it has read. The function passed to [DB.Update] must not do slow work.
//
// A transaction may read and then write what it has locked. On PostgreSQL, everything else may
// change between two of its statements:
//
//   - [DB.UpdateEnrolled] locks the enrolled hosts and their links.
//   - [DB.UpdateIndex] locks the index of runs and hosts, and [DB.UpdateHosts] some hosts in it.
//   - [DB.Update] has the main lock, which guards all other tables, such as those of the queue.
//   - [DB.UpdateUnlocked] locks only the rows that it writes.
//
// In the first three, a statement also takes the lock of the table that it writes. Locks must be
// taken in the order main, enrolled, index. SQLite has one writer at a time.
//
// Requests and pipelines, whose types are in package model, are updated by compare-and-set.
// [ErrRequestChanged] tells a service that another writer was first.
package store
