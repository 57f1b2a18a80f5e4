-- Indexes to find the hosts of an inventory, which a run replaces when the inventory has changed.

-- +goose Up
CREATE INDEX hosts_inventory ON hosts (inventory);
CREATE INDEX host_owners_inventory ON host_owners (inventory);

-- +goose Down
