package directory

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/go-ldap/ldap/v3"
)

// Refusal is the directory's reason why a user has no access. Other errors leave that unknown.
type Refusal string

// Error implements error.
func (r Refusal) Error() string { return string(r) }

// The refusals.
const (
	ErrNotFound  = Refusal("no such user")
	ErrEmpty     = Refusal("empty password")
	ErrAmbiguous = Refusal("several entries match")
	ErrDisabled  = Refusal("the account is disabled or has expired")
	ErrPassword  = Refusal("wrong password, or the account is locked")
)

// Unreadable says what a working directory does not show to the bind account, and the remedy.
// Unlike an outage, it lasts until an administrator acts.
type Unreadable string

// Error implements error.
func (u Unreadable) Error() string { return string(u) }

// ErrHiddenLock means that an account looks enabled, but the bind account could not see that it is locked.
var ErrHiddenLock = errors.New("cannot tell whether the account is locked; grant ldap.bind_dn read access to pwdAccountLockedTime or nsAccountLock")

// User is an entry that may log in.
type User struct {
	ID     string   // the stable identifier, in hexadecimal
	Groups []string // distinguished names, sorted
}

const (
	loginTimeout  = maxURLs*connectTimeout + requestTimeout
	maxGroups     = 2000
	permanentLock = "000001010000Z" // of OpenLDAP's password policy
)

// Authenticate returns the user with a lowercase name, if the password is right. Active Directory
// refuses the bind of a disabled or expired account, so its state need not be readable.
func (c *Config) Authenticate(ctx context.Context, name, password string) (*User, error) {
	if password == "" { // which servers accept as an unauthenticated bind
		return nil, ErrEmpty
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	conn, err := c.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	entry, err := conn.find(c.nameAttribute(), name)
	if err != nil {
		return nil, err
	}
	// Servers may ignore accents and spaces, but each spelling would get its own login attempts.
	if !slices.ContainsFunc(entry.GetEqualFoldAttributeValues(c.nameAttribute()), func(v string) bool { return strings.ToLower(v) == name }) {
		return nil, ErrNotFound
	}
	user, err := conn.user(entry) // while the connection is still the bind account's
	if err != nil {
		return nil, err
	}
	switch err := conn.ldap.Bind(entry.DN, password); {
	case Unavailable(err):
		return nil, fmt.Errorf("binding as %s: %w", entry.DN, err)
	case err != nil:
		return nil, ErrPassword
	}
	return user, nil
}

// Lookup returns the user with an ID, if the account is known to be enabled. It also returns the user with ErrHiddenLock.
func (c *Conn) Lookup(id string) (*User, error) {
	value, err := hex.DecodeString(id)
	if err != nil {
		return nil, ErrNotFound
	}
	entry, err := c.find(c.config.idAttribute(), string(value))
	if err != nil {
		return nil, err
	}
	for _, attribute := range []string{"userAccountControl", "accountExpires"} {
		if c.activeDirectory && entry.GetEqualFoldAttributeValue(attribute) == "" { // every account has both
			return nil, Unreadable(fmt.Sprintf("cannot tell whether the account is enabled; grant ldap.bind_dn read access to %s, and do not use the global catalog's port", attribute))
		}
	}
	user, err := c.user(entry)
	if err == nil && !c.activeDirectory && c.hidesLock(entry) {
		err = ErrHiddenLock
	}
	return user, err
}

// hidesLock reports whether access rules hide a lock attribute of an entry. A search does not tell
// a hidden attribute from an absent one, but a comparison does, if the bind account may compare at all.
func (c *Conn) hidesLock(e *ldap.Entry) bool {
	denied := func(attribute, value string) bool {
		_, err := c.ldap.Compare(e.DN, attribute, value)
		return ldap.IsErrorWithCode(err, ldap.LDAPResultInsufficientAccessRights)
	}
	name := c.config.nameAttribute()
	return (denied("pwdAccountLockedTime", permanentLock) || denied("nsAccountLock", "TRUE")) && !denied(name, e.GetEqualFoldAttributeValue(name))
}

func (c *Config) nameAttribute() string { return cmp.Or(string(c.NameAttribute), "uid") }

func (c *Config) idAttribute() string { return cmp.Or(string(c.IDAttribute), "entryUUID") }

func (c *Conn) search(base DN, filter string, limit int, attributes ...string) ([]*ldap.Entry, error) {
	result, err := c.ldap.Search(&ldap.SearchRequest{
		BaseDN: string(base), Scope: ldap.ScopeWholeSubtree, Filter: filter, Attributes: attributes,
		SizeLimit: limit, EnforceSizeLimit: true, TimeLimit: int(requestTimeout / time.Second),
	})
	switch {
	case ldap.IsErrorAnyOf(err, ldap.LDAPResultNoSuchObject, ldap.LDAPResultInsufficientAccessRights):
		return nil, Unreadable(fmt.Sprintf("cannot search %s; check that it exists and that ldap.bind_dn has read access", base))
	case err != nil:
		err = fmt.Errorf("searching %s: %w", base, err)
	}
	if result == nil {
		return nil, err
	}
	return result.Entries, err
}

// find returns the only entry whose attribute has a value, unless it is known to be disabled.
func (c *Conn) find(attribute, value string) (*ldap.Entry, error) {
	filter := fmt.Sprintf("(&%s(%s=%s))", cmp.Or(c.config.UserFilter, "(objectClass=person)"), attribute, ldap.EscapeFilter(value))
	entries, err := c.search(c.config.UserBase, filter, 2, c.config.nameAttribute(), c.config.idAttribute(),
		"memberOf", "userAccountControl", "accountExpires", "pwdAccountLockedTime", "nsAccountLock")
	switch {
	case len(entries) > 1:
		return nil, ErrAmbiguous
	case err != nil:
		return nil, err
	case len(entries) == 0:
		return nil, ErrNotFound
	case disabled(entries[0], time.Now()):
		return nil, ErrDisabled
	}
	return entries[0], nil
}

// disabled reports whether an administrator has disabled an entry. A lockout after wrong
// passwords does not count, because anyone can cause one.
func disabled(e *ldap.Entry, now time.Time) bool {
	const (
		accountDisable = 2              // a flag of userAccountControl
		ticksPerSecond = 10_000_000     // of accountExpires
		epochOffset    = 11_644_473_600 // seconds from 1601 to 1970
	)
	flags, _ := strconv.ParseInt(e.GetEqualFoldAttributeValue("userAccountControl"), 10, 64) // 0 if it is missing
	expires, _ := strconv.ParseInt(e.GetEqualFoldAttributeValue("accountExpires"), 10, 64)   // likewise
	return flags&accountDisable != 0 || expires > 0 && expires/ticksPerSecond-epochOffset < now.Unix() ||
		e.GetEqualFoldAttributeValue("pwdAccountLockedTime") == permanentLock || strings.EqualFold(e.GetEqualFoldAttributeValue("nsAccountLock"), "true")
}

// user reads the identifier and the groups of an entry.
func (c *Conn) user(e *ldap.Entry) (*User, error) {
	const maxID = 256
	ids := e.GetEqualFoldRawAttributeValues(c.config.idAttribute())
	if len(ids) != 1 || len(ids[0]) == 0 || len(ids[0]) > maxID {
		return nil, Unreadable(fmt.Sprintf("%s has no single value of %s; check ldap.id_attribute", e.DN, c.config.idAttribute()))
	}
	groups := e.GetEqualFoldAttributeValues("memberOf")
	if c.config.GroupBase != "" {
		filter := cmp.Or(c.config.GroupFilter, "(|(member={dn})(uniqueMember={dn}))").expand(e.DN, e.GetEqualFoldAttributeValue(c.config.nameAttribute()))
		entries, err := c.search(c.config.GroupBase, filter, maxGroups, "1.1") // no attributes
		// Groups only add rights, so a truncated list is safe.
		if err != nil && len(entries) < maxGroups && !ldap.IsErrorWithCode(err, ldap.LDAPResultSizeLimitExceeded) {
			return nil, err
		}
		groups = nil
		for _, group := range entries {
			groups = append(groups, group.DN)
		}
	}
	groups = slices.DeleteFunc(groups, func(dn string) bool { return strings.ContainsFunc(dn, unicode.IsControl) }) // they are stored as lines
	slices.Sort(groups)
	return &User{ID: hex.EncodeToString(ids[0]), Groups: groups[:min(len(groups), maxGroups)]}, nil
}
