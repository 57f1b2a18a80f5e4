-- Whether a run of the owner has had the host. The other hosts are only in the owner's inventory,
-- and a right on a single job does not show them.

-- +goose Up
ALTER TABLE host_owners ADD COLUMN selected BOOLEAN NOT NULL DEFAULT false;
UPDATE host_owners SET selected = true WHERE last_seen > 0;
UPDATE host_owners SET selected = true FROM (
  SELECT DISTINCT r.owner, s.host
  FROM (SELECT DISTINCT owner, coalesce(nullif(started_set, 0), host_set) AS host_set FROM runs) r
  JOIN set_hosts s ON s.host_set = r.host_set
) had WHERE host_owners.owner = had.owner AND host_owners.host = had.host AND NOT selected;

-- +goose Down
