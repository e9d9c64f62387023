--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: muniment_outbox_rows; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.muniment_outbox_rows (
    id bigint NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    record bytea NOT NULL,
    blind bytea NOT NULL,
    kind text NOT NULL,
    state text DEFAULT 'waiting'::text NOT NULL,
    leaf bigint,
    flags text,
    refusal text,
    submitter text,
    leased_until_ms bigint DEFAULT 0 NOT NULL,
    CONSTRAINT muniment_outbox_rows_blind_check CHECK ((length(blind) = 16)),
    CONSTRAINT muniment_outbox_rows_state_check CHECK ((state = ANY (ARRAY['waiting'::text, 'sent'::text, 'set_aside'::text])))
);


--
-- Name: muniment_outbox_rows_id_seq; Type: SEQUENCE; Schema: public; Owner: -
--

ALTER TABLE public.muniment_outbox_rows ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME public.muniment_outbox_rows_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Data for Name: muniment_outbox_rows; Type: TABLE DATA; Schema: public; Owner: -
--

COPY public.muniment_outbox_rows (id, created_at, record, blind, kind, state, leaf, flags, refusal, submitter, leased_until_ms) FROM stdin;
3	2027-01-10 13:32:23.136681+00	\\x2a0f0a0d73797374656d3a636f6d706174320708919db3feaf34ca02160a001a126c6561662030206973206e6f206772616e74	\\x1ae1c9ffea11693bd012d0c268048492	authorisation_revoked	set_aside	\N	\N	muniment: Submit at 127.0.0.1:33633: DECISION_REFUSED: authorisation_revoked.authorisation: is no authorisation: name a grant's leaf	bureau 1 of ledger 0d8be8700fa48c2de61e55430b379ed00a53ee870ecd0f2aa92b6795af25e0ff	0
4	2027-01-10 13:32:24.342195+00	\\x2a0f0a0d73797374656d3a636f6d70617432070887a6b3feaf34a20237120c6275726561753a68656665691a086f72673a73656e742a19646174617365743a6f7574626f782d706f737467726573716c4a020801	\\xf150e4b008c81aa066aea1659b835c9e	authorisation_granted	sent	462		\N	bureau 1 of ledger 0d8be8700fa48c2de61e55430b379ed00a53ee870ecd0f2aa92b6795af25e0ff	0
2	2027-01-10 13:32:21.954853+00	\\x2a0f0a0d73797374656d3a636f6d706174320708ef92b3feaf3482034b0801120f706f737467726573716c2d73656e74220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\xfb89b25bfe9b578e368609fa7bbf5f4f	access_executed	sent	461	A01	\N	bureau 1 of ledger 0d8be8700fa48c2de61e55430b379ed00a53ee870ecd0f2aa92b6795af25e0ff	0
1	2027-01-10 13:32:20.614858+00	\\x2a0f0a0d73797374656d3a636f6d706174320708b889b3feaf34e201380a19646174617365743a6f7574626f782d706f737467726573716c120c6275726561753a68656665691a064f7574626f7828013a01014801	\\x9deb30994eb3c700b6cadea173e7ba18	catalogue_published	sent	460		\N	bureau 1 of ledger 0d8be8700fa48c2de61e55430b379ed00a53ee870ecd0f2aa92b6795af25e0ff	0
5	2027-01-10 13:32:33.642845+00	\\x2a0f0a0d73797374656d3a636f6d706174320708c0f0b3feaf3482034e08011212706f737467726573716c2d61727269766564220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\x1ab519993fec9e05f30a3a506904394d	access_executed	waiting	\N	\N	\N	\N	0
6	2027-01-10 13:32:42.577586+00	\\x2a0f0a0d73797374656d3a636f6d706174320708fbb5b4feaf34a2023a120c6275726561753a68656665691a0b6f72673a77616974696e672a19646174617365743a6f7574626f782d706f737467726573716c4a020801	\\x8ec49086851cb83a367236b3d2d20a94	authorisation_granted	waiting	\N	\N	\N	\N	0
7	2027-01-10 13:32:43.797661+00	\\x2a0f0a0d73797374656d3a636f6d706174320708cfbeb4feaf3482034e08011212706f737467726573716c2d77616974696e67220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\xa3b6e052b8719d0f9ab8fbb787039f17	access_executed	waiting	\N	\N	\N	\N	0
\.


--
-- Name: muniment_outbox_rows_id_seq; Type: SEQUENCE SET; Schema: public; Owner: -
--

SELECT pg_catalog.setval('public.muniment_outbox_rows_id_seq', 7, true);


--
-- Name: muniment_outbox_rows muniment_outbox_rows_blind_key; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.muniment_outbox_rows
    ADD CONSTRAINT muniment_outbox_rows_blind_key UNIQUE (blind);


--
-- Name: muniment_outbox_rows muniment_outbox_rows_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.muniment_outbox_rows
    ADD CONSTRAINT muniment_outbox_rows_pkey PRIMARY KEY (id);


--
-- Name: muniment_outbox_rows_queue; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX muniment_outbox_rows_queue ON public.muniment_outbox_rows USING btree (state, id);


--
-- PostgreSQL database dump complete
--


