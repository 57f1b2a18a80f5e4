// Package damage explains the failures of storage that an administrator can repair: a full disk,
// a damaged database and a damaged record. docs/recovery.md has the procedures.
//
// The messages of [Explain] contain no paths, so ui, api and auth can show them to any caller. The
// package repairs nothing: backup repairs a database, and runindex rebuilds the index.
package damage

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// Explain returns an HTTP status and a message with the cause of err and the remedy. The message
// has no paths, so anyone may read it. It is "" for all other errors.
func Explain(err error) (status int, message string) {
	if broken, ok := errors.AsType[*record.DamagedError](err); ok {
		return http.StatusInternalServerError, fmt.Sprintf("The record of the run %s is damaged at byte %d: %.200s. "+
			"An administrator can replace it with a copy from a backup: volant serve import FILE.", broken.ID, broken.Offset, broken.Cause)
	}
	switch store.FaultOf(err) {
	case store.DiskFull:
		return http.StatusInsufficientStorage, "The server's disk is full. Free some space and try again."
	case store.PostgresDiskFull:
		return http.StatusInsufficientStorage, "The disk of the PostgreSQL server is full. Free some space and try again."
	case store.Damaged:
		return http.StatusServiceUnavailable, "The database is damaged. Stop the server and run volant serve reindex, which rebuilds it and keeps all data that is still readable."
	case store.PostgresDamaged:
		return http.StatusServiceUnavailable, "The PostgreSQL database is damaged. Repair it with PostgreSQL's tools, or restore a backup."
	}
	return 0, ""
}

// Unreadable returns the line that ends the text of a run after err has cut it short.
func Unreadable(err error) string {
	_, message := Explain(err)
	return "\n(" + strings.TrimSpace("The rest of this run cannot be read. "+message) + ")"
}
