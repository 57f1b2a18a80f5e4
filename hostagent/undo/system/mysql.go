package system

import (
	"context"
	"crypto/sha1" //nolint:gosec // the database's format
	"fmt"
	"slices"
	"strings"
	"time"
)

// MySQLPasswords are the password hashes of the accounts of MariaDB or MySQL.
type MySQLPasswords []string

// ReadMySQLPasswords asks the server on this host's socket. It returns nil if there is none, or if
// it does not admit this user.
func ReadMySQLPasswords(ctx context.Context) MySQLPasswords {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	client := "mysql"
	if installed("mariadb") {
		client = "mariadb"
	}
	out, err := query(ctx, client, "--protocol=socket", "--host=localhost", "--batch", "--skip-column-names",
		"--execute=SELECT authentication_string FROM mysql.user")
	if err != nil {
		return nil
	}
	return strings.Fields(out)
}

// Has reports whether an account with mysql_native_password has a password.
func (hashes MySQLPasswords) Has(password string) bool {
	inner := sha1.Sum([]byte(password)) //nolint:gosec // the database's format
	outer := sha1.Sum(inner[:])         //nolint:gosec // likewise
	return slices.Contains(hashes, fmt.Sprintf("*%X", outer))
}
