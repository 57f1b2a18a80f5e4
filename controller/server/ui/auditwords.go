package ui

import (
	"cmp"
	"unicode"
	"unicode/utf8"

	"volant/controller/server/model"
)

// auditWords has the display text of stored actions whose names need more than a capital letter.
var auditWords = map[string]string{
	model.ActionEnroll:             "Enrollment link created",
	model.ActionRequest:            "Run requested",
	"account connected":            "Account linked",
	"account made":                 "User created",
	"finding open again":           "Finding reopened",
	"finding taken":                "Finding acknowledged",
	"hosts asked":                  "Hosts queried",
	"invitation made":              "Invitation created",
	"invitation withdrawn":         "Invitation revoked",
	"key to revoke":                "Key needs revoking",
	"link for a new password made": "Password reset link created",
	"notice tested":                "Test notification sent",
	"person let in again":          "User restored",
	"person removed":               "User removed",
	"record removed":               "Run record deleted",
	"run cancelled":                "Run canceled",
	"runs go on":                   "Runs resumed",
	"server shut out":              "Server evicted",
	"token made":                   "Token created",
	"token removed":                "Token revoked",
}

// auditAction returns the display text of a stored action.
func auditAction(stored string) string {
	return cmp.Or(auditWords[stored], capitalized(stored))
}

func capitalized(s string) string {
	first, size := utf8.DecodeRuneInString(s)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + s[size:]
}
