CREATE TABLE accounts(name text PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0), fence bigint NOT NULL DEFAULT 0);
CREATE TABLE transfers(id text PRIMARY KEY, source text NOT NULL, target text NOT NULL, amount bigint NOT NULL, outcome text NOT NULL);
