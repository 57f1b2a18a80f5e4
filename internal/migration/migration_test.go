package migration

import (
	"strings"
	"testing"
)

func TestRemovedNamesAreThoseOfTheForwardStep(t *testing.T) {
	for text, want := range map[string]string{
		"alter table o rename column name to title":                        "name",
		"ALTER TABLE `shop`.`orders` RENAME TO sales":                      "orders",
		"ALTER TABLE orders DROP note, CHANGE qty amount INT":              "note qty",
		"ALTER TABLE orders DROP INDEX by_date, DROP FOREIGN KEY fk":       "",
		"ALTER TABLE orders ADD note TEXT":                                 "",
		"DROP TABLE IF EXISTS carts;":                                      "carts",
		"-- +goose Up\nCREATE TABLE aa;\n-- +goose Down\nDROP TABLE aa;":   "",
		"remove_column :orders, :note\nadd_column :orders, :extra":         "orders note",
		"RemoveField(\n model_name='order',\n name='note',\n)":             "order note",
		"function up() { $t->dropColumn('note'); Schema::drop('carts'); }": "note carts",
		"function up() {}\nfunction down() { $t->dropColumn('note'); }":    "",
		"op.alter_column('orders', 'qty', new_column_name='amount')":       "orders qty",
		"def downgrade():\n    op.drop_column('orders', 'note')":           "",
	} {
		if got := strings.Join(RemovedNames(text, 10), " "); got != want {
			t.Errorf("%q: expected %q, got %q", text, want, got)
		}
	}
}

func TestRemovedNamesAreBounded(t *testing.T) {
	if got := RemovedNames("drop table aa; drop table bb; drop_table :cc", 2); len(got) != 2 {
		t.Errorf("expected 2 names, got %q", got)
	}
}

func TestIsFileAcceptsOnlyForwardMigrations(t *testing.T) {
	for name, want := range map[string]bool{
		"migrate.php": true, "db/migrate/1_rename.rb": true, "sql/002.up.sql": true,
		"sql/002.down.sql": false, "migrations/2_rollback.sql": false, "app/orders.php": false,
	} {
		if got := IsFile(name); got != want {
			t.Errorf("%s: expected %t, got %t", name, want, got)
		}
	}
}
