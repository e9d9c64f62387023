-- Each leaf once, with its corrected values.
CREATE OR REPLACE TEMPORARY VIEW current_records AS
SELECT leaf, stub, kind, submitter, accepted_at, occurred_at, flags, historic, confidential, withheld, occurred_until, side, exchange, provider, consumer, provider_bureau, consumer_bureau, data_set, licence, authorisation, purpose, outcome, items, row_count, request_bytes, response_bytes, delivered_bytes, actor_system, actor_tag, other_json, accepted_day
FROM records AS stated ANTI JOIN corrected USING (leaf)
UNION ALL
SELECT leaf, stub, kind, submitter, accepted_at, occurred_at, flags, historic, confidential, withheld, occurred_until, side, exchange, provider, consumer, provider_bureau, consumer_bureau, data_set, licence, authorisation, purpose, outcome, items, row_count, request_bytes, response_bytes, delivered_bytes, actor_system, actor_tag, other_json, accepted_day
FROM corrected;
