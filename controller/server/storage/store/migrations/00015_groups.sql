-- A host may stand in several inventories, each with groups of its own.

-- +goose Up
ALTER TABLE host_groups RENAME TO host_groups_before;
DROP INDEX host_groups_host;
CREATE TABLE host_groups (
  name TEXT NOT NULL,
  host BIGINT NOT NULL,
  inventory TEXT NOT NULL,
  PRIMARY KEY (name, host, inventory)
) $BY_KEY;
CREATE INDEX host_groups_host ON host_groups (host);
CREATE INDEX host_groups_inventory ON host_groups (inventory);
INSERT INTO host_groups (name, host, inventory) SELECT g.name, g.host, h.inventory FROM host_groups_before g JOIN hosts h ON h.id = g.host;
DROP TABLE host_groups_before;

-- +goose Down
