"""Pydantic's models as payloads and results.

everyday_test.py runs this with version 1, tests/features/frameworks with 2.
"""

import datetime
import decimal
import json
import unittest
import uuid
from typing import Dict, List

import pydantic

import fila


class Line(pydantic.BaseModel):
    unit_price: decimal.Decimal = pydantic.Field(alias="unitPrice")


class Order(pydantic.BaseModel):
    id: uuid.UUID
    at: datetime.datetime
    site: pydantic.AnyUrl
    note: str
    lines: List[Line]
    counts: Dict[int, float]


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr


class Models(unittest.TestCase):
    def test_come_back_as_they_were_also_inside_other_values(self):
        order = Order(id=uuid.uuid4(), at=datetime.datetime.now(datetime.timezone.utc), site="https://example.com/a",
                      note="olá **********", lines=[Line(unitPrice="1.5")], counts={1: 0.5})
        self.assertEqual(Order(**json.loads(fila.NewTask(order).message().payload)), order)
        nested = json.loads(fila.NewTask({uuid.UUID(int=1): [order]}).message().payload)
        self.assertEqual(Order(**nested[str(uuid.UUID(int=1))][0]), order)

    def test_are_refused_if_a_secret_would_be_lost_and_so_are_their_classes(self):
        with self.assertRaisesRegex(TypeError, "Login has a secret"):
            fila.NewTask(Login(password="hunter2")).message()
        with self.assertRaises(TypeError):
            fila.NewTask(Order).message()


if __name__ == "__main__":
    unittest.main()
