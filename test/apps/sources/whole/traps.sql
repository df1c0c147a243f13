-- One statement on each line. Spread the rows of both tables over three sources: each SELECT must equal one DuckDB with all rows.
CREATE TABLE jobs AS SELECT i id, 'k' || i % 7 kind, nullif(i * 37 % 23, 5) ms, 9007199254740990 + i % 9 big, (i / 8)::DECIMAL(12,3) fee, if(i % 6 = 0, 'none', (i % 11)::VARCHAR) note, [0e0, -0e0, 'nan'::DOUBLE, 1.5][i % 4 + 1] z, TIMESTAMP '2026-03-28' + to_hours(i) seen FROM range(90) t(i);
CREATE TABLE kinds AS SELECT 'k' || i % 9 kind, 'team' || i % 3 team, i % 4 weight FROM range(2, 14) t(i);
-- No rows
SELECT count(*), sum(ms), avg(ms), count(DISTINCT ms), count_if(ms > 1) FROM jobs WHERE id < 0;
SELECT 'all' tag, count(*) FROM jobs WHERE id < 0 GROUP BY tag;
-- Aggregates that cannot be combined, beside those that can
SELECT kind, median(ms), sum(fee), count(*), count(DISTINCT note), stddev(ms) FROM jobs GROUP BY ALL;
SELECT geomean(ms + 1), count(*) FROM jobs;
SELECT (SELECT sum(jobs.ms)), count(*) FROM jobs;
SELECT kind, avg(ms) FILTER (id > 40), sum(DISTINCT ms) FROM jobs GROUP BY 1 HAVING count(*) > 12;
SELECT kind, ms % 2, count(*), grouping(kind) FROM jobs GROUP BY ROLLUP (kind, ms % 2);
SELECT kind, count(*) / sum(count(*)) OVER () FROM jobs GROUP BY kind;
SELECT avg(seen), avg(seen - TIMESTAMP '2026-01-01'), min(ms, 3) FROM jobs;
-- Names
SELECT -id AS id FROM jobs ORDER BY id LIMIT 3;
SELECT -id AS id FROM jobs ORDER BY id + 0 LIMIT 3;
SELECT ms % 3 AS ms, count(*) FROM jobs GROUP BY ms;
SELECT kind, sum(ms) ms FROM jobs GROUP BY kind HAVING ms > 130 ORDER BY ms, kind;
SELECT * REPLACE (-id AS id) FROM jobs ORDER BY id LIMIT 2;
SELECT sum(ms) FROM jobs j(ms, a, b) WHERE ms > 50;
WITH jobs AS (SELECT * FROM jobs WHERE id < 9) SELECT count(*) FROM jobs;
SELECT list_transform([1, 2], lambda ms: ms + id) FROM jobs;
SELECT count(DISTINCT j) FROM jobs j;
-- Outer joins
SELECT team, count(*), count(id), sum(coalesce(ms, 100)), sum(weight) FROM kinds LEFT JOIN jobs USING (kind) GROUP BY 1;
SELECT k.kind FROM kinds k LEFT JOIN jobs j ON j.kind = k.kind WHERE j.id IS NULL;
SELECT count(*) FROM jobs FULL JOIN kinds USING (kind) WHERE kind > 'k5';
SELECT team, sum(fee), avg(ms), sum(weight), sum(ms * weight) FROM jobs JOIN kinds USING (kind) GROUP BY 1;
SELECT count(*) FROM kinds WHERE weight + 40 NOT IN (SELECT ms FROM jobs);
SELECT count(*) FROM jobs a WHERE ms > (SELECT avg(ms) FROM jobs b WHERE b.kind = a.kind);
-- The first N rows
SELECT id FROM jobs ORDER BY ms DESC NULLS FIRST, id LIMIT 4 OFFSET 3;
SELECT DISTINCT kind FROM jobs ORDER BY kind LIMIT 3;
SELECT id, count(*) OVER () FROM jobs ORDER BY id LIMIT 2;
SELECT id, unnest(range(id // 80)) FROM jobs ORDER BY id LIMIT 2;
SELECT kind, id FROM jobs QUALIFY row_number() OVER (PARTITION BY kind ORDER BY id DESC) = 1 ORDER BY id LIMIT 3;
-- Values
SELECT count(*) FROM jobs WHERE big = 9007199254740993;
SELECT count(*) FROM jobs WHERE id * 1e-1 = 3e-1;
SELECT count(*) FILTER (signbit(z)), max(z) FROM (SELECT z FROM jobs);
SELECT count(DISTINCT if(id % 2 = 0, upper(kind), kind) COLLATE NOCASE) FROM jobs;
SELECT hour(seen::TIMESTAMPTZ AT TIME ZONE 'Europe/Berlin') h, count(*) FROM jobs WHERE seen < now() GROUP BY h;
SELECT count(DISTINCT uuid()) FROM jobs;
-- A cast that fails on rows which the rest of the statement leaves out
SELECT sum(note::INTEGER) FROM jobs WHERE id IN (SELECT weight + 1 FROM kinds);
-- Quantiles from counts
SELECT kind, median(ms), median(fee), median(note), median(seen), quantile_disc(ms, [0.1, 0.5, 0.7]), quantile_cont(ms, 0.95), avg(ms) FROM jobs GROUP BY kind;
SELECT median(ms), quantile_cont(ms, [0.25, 0.75]), percentile_disc(0.3) WITHIN GROUP (ORDER BY ms) FROM jobs WHERE id < 0;
SELECT percentile_disc(0.3) WITHIN GROUP (ORDER BY ms DESC), median(ms) FILTER (id > 9) FROM jobs;
SELECT id % 4 + median(ms) FROM jobs GROUP BY id % 4;
SELECT kind, median(ms) FROM jobs WHERE id > (SELECT sum(weight) FROM kinds) GROUP BY 1;
SELECT kind, median(ms) FROM jobs GROUP BY ROLLUP (kind);
SELECT (SELECT 1) + id % 3, median(ms) FROM jobs GROUP BY ALL;
-- More names
SELECT kind AS source, count(*) AS amp_1 FROM jobs GROUP BY source;
SELECT "sum(ms)" FROM (SELECT sum(ms) FROM jobs);
SELECT kind.upper(), count(*) FROM jobs GROUP BY 1;
SELECT id + 1 FROM jobs UNION ALL BY NAME SELECT weight + 1 FROM kinds;
SELECT DISTINCT kind, count(*) OVER () FROM jobs;
SELECT id + 1 FROM jobs WHERE id < 3 UNION ALL SELECT weight FROM kinds ORDER BY id + 1;
DESCRIBE kinds;
