package become

import (
	"errors"
	"strings"
)

// pamDenied is how sudo-rs ends, without asking again, if PAM has a rule such as pam_faillock's
// [default=die]. It prints the same for a wrong password, a missing one and a denied account.
const pamDenied = "PAM error: Permission denied"

// explainPAMDenial replaces the error of a become command that ended with pamDenied. answered says
// whether it got a password.
func explainPAMDenial(err error, pl *plan, answered bool) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || !e.Exited || !strings.Contains(e.Stderr, pamDenied) {
		return err
	}
	cause := "Missing "
	if answered {
		cause = "Incorrect "
	}
	return &Error{Msg: cause + pl.Method + " password, or PAM has locked or denied the account", Stderr: e.Stderr, MissingPassword: !answered, WrongPassword: answered}
}
