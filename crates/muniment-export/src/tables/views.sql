-- Each leaf once, with its corrected values.
CREATE OR REPLACE TEMPORARY VIEW current_records AS
SELECT {columns}, accepted_day
FROM records ANTI JOIN corrected USING (leaf)
UNION ALL
SELECT {columns}, accepted_day
FROM corrected;

-- The bureau that owns each name in the columns provider and consumer. Names without an owner are absent.
CREATE OR REPLACE TEMPORARY VIEW owners AS
SELECT party, max_by(bureau, precedence) AS bureau, max_by(bureau_name, precedence) AS bureau_name
FROM (SELECT provider AS party FROM current_records UNION SELECT consumer FROM current_records) AS used
JOIN parties ON party = entry OR left(party, length(prefix)) = prefix
GROUP BY party;
