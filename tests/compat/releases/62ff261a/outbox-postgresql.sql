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
3	2027-01-01 22:33:23.365822+00	\\x2a0f0a0d73797374656d3a636f6d706174320708a3c88b9bad34ca02160a001a126c6561662030206973206e6f206772616e74	\\x98430114cbd0c973a83c10e817a89bdd	authorisation_revoked	set_aside	\N	\N	muniment: Submit at 127.0.0.1:34985: DECISION_REFUSED: authorisation_revoked.authorisation: is no authorisation: name a grant's leaf	bureau 1 of ledger 0c6c5f326d09af16eef0355c7df39d9eb27c8096c96c56169e3ee0d8d009d91e	0
4	2027-01-01 22:33:23.475761+00	\\x2a0f0a0d73797374656d3a636f6d706174320708adc98b9bad34a20237120c6275726561753a68656665691a086f72673a73656e742a19646174617365743a6f7574626f782d706f737467726573716c4a020801	\\x9b12092583a72da164e1b09cf3622505	authorisation_granted	sent	372		\N	bureau 1 of ledger 0c6c5f326d09af16eef0355c7df39d9eb27c8096c96c56169e3ee0d8d009d91e	0
2	2027-01-01 22:33:23.224792+00	\\x2a0f0a0d73797374656d3a636f6d70617432070881c78b9bad3482034b0801120f706f737467726573716c2d73656e74220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\x53c37f4d44345ad5a0c5f02d61c0ac9f	access_executed	sent	371	A01	\N	bureau 1 of ledger 0c6c5f326d09af16eef0355c7df39d9eb27c8096c96c56169e3ee0d8d009d91e	0
1	2027-01-01 22:33:23.049723+00	\\x2a0f0a0d73797374656d3a636f6d706174320708e1c58b9bad34e201380a19646174617365743a6f7574626f782d706f737467726573716c120c6275726561753a68656665691a064f7574626f7828013a01014801	\\x6f4b12308d218bfc24a0e345be11276a	catalogue_published	sent	370		\N	bureau 1 of ledger 0c6c5f326d09af16eef0355c7df39d9eb27c8096c96c56169e3ee0d8d009d91e	0
5	2027-01-01 22:33:24.138592+00	\\x2a0f0a0d73797374656d3a636f6d706174320708a7ce8b9bad3482034e08011212706f737467726573716c2d61727269766564220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\xd90e00ceada8a2017b7d9b89aa585ceb	access_executed	waiting	\N	\N	\N	\N	0
6	2027-01-01 22:33:25.201106+00	\\x2a0f0a0d73797374656d3a636f6d706174320708d1d68b9bad34a2023a120c6275726561753a68656665691a0b6f72673a77616974696e672a19646174617365743a6f7574626f782d706f737467726573716c4a020801	\\xa5da6cc17004843234f2e58791f01cea	authorisation_granted	waiting	\N	\N	\N	\N	0
7	2027-01-01 22:33:25.33261+00	\\x2a0f0a0d73797374656d3a636f6d706174320708ded78b9bad3482034e08011212706f737467726573716c2d77616974696e67220c6275726561753a68656665692a0d6275726561753a626f7a686f753219646174617365743a6f7574626f782d706f737467726573716c	\\xb1ff85fc5c161599c511efbd031d44dc	access_executed	waiting	\N	\N	\N	\N	0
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


