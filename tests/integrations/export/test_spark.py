"""The guide's tests on a Spark cluster. On demand."""

import test_guide
from engines import QUERIES, DuckDb
from spark_cluster import WORKERS, Spark


class CityInSpark(test_guide.CityInDuckDb):
    @classmethod
    def open_engine(cls):
        return Spark(cls.ledger.home, cls.export, cls.addClassCleanup)

    def test_both_engines_give_the_same_rows(self):
        duckdb = DuckDb(self.export)
        for name, query in QUERIES.items():
            self.assertEqual(self.engine.rows(query), duckdb.rows(query), name)

        self.assertEqual(self.engine.busy_workers(), WORKERS)
