-- Each leaf once, with its corrected values.
CREATE OR REPLACE TEMPORARY VIEW current_records AS
SELECT {columns}, accepted_day
FROM records AS stated ANTI JOIN corrected USING (leaf)
UNION ALL
SELECT {columns}, accepted_day
FROM corrected;
