-- A dump of a version 3 results database that build a6a95d1 wrote: one passed, one failed and one inconclusive run.
-- Only the first ten rows of the table `message` are included.
PRAGMA application_id = 1936815457;
PRAGMA user_version = 3;
PRAGMA journal_mode = WAL;
PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE program (  -- what ran the runs
  program TEXT PRIMARY KEY,  -- a digest of the file
  label   TEXT,              -- what people call it: a commit, a version
  since   TEXT NOT NULL      -- UTC: when it wrote here first
) WITHOUT ROWID;
INSERT INTO program VALUES('c5e207df','a6a95d1','2026-12-25T11:48:35Z');
CREATE TABLE run (
  run       INTEGER PRIMARY KEY,
  id        TEXT NOT NULL,      -- scenario@seed#digest: what `squall replay` takes
  program   TEXT NOT NULL,      -- digest of the program that ran it
  scenario  TEXT NOT NULL,
  seed      INTEGER NOT NULL,
  verdict   TEXT NOT NULL,      -- held, failed, did-nothing, error
  title     TEXT,
  trace     TEXT,
  virtual_s REAL,
  wall_s    REAL,
  steps     INTEGER,            -- of the simulation
  crossings INTEGER,            -- records of the trace
  UNIQUE (id, program)
);
INSERT INTO run VALUES(1,'failing.toml@1#c2ac0b6e','c5e207df','failing.toml',1,'failed','quiet','f71256e3fcccc70e9591c472897232f5',0.068017999999999995131,0.011924999999999999836,258,434);
INSERT INTO run VALUES(2,'quiet.toml@1#f38ee010','c5e207df','quiet.toml',1,'held','quiet','fe09da9798f3c6db971449f4ad5ea64d',2.7645650000000001611,0.011903999999999999651,3464,5456);
INSERT INTO run VALUES(3,'idle.toml@1#c9c72964','c5e207df','idle.toml',1,'did-nothing','quiet','be2092fc0faef15d7249649d5e567445',2.7645819999999998728,0.027969999999999998335,3824,6082);
CREATE TABLE finding (  -- what a check found broken; the first of a run is the one that ended it
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, "check" TEXT NOT NULL, what TEXT NOT NULL, at_s REAL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO finding VALUES(1,0,'stays_available','record 0 of client 1 (offset 0 of t/0) was acknowledged after 2.139ms, but at most 1us is expected',0.059993999999999998717);
CREATE TABLE gate (  -- why a run proves nothing
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, what TEXT NOT NULL, PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO gate VALUES(3,0,'only 0 of at least 3 faults changed something');
CREATE TABLE fault (
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, kind TEXT NOT NULL, target TEXT, at_s REAL,
  effects INTEGER NOT NULL,  -- how often it changed something
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO fault VALUES(2,0,'clog','client-1 <-> broker-1',0.55588599999999999123,1);
CREATE TABLE struck (  -- what a fault struck: kinds of files, of nodes, of links
  run INTEGER NOT NULL, nth INTEGER NOT NULL, name INTEGER NOT NULL REFERENCES name, effects INTEGER NOT NULL,
  PRIMARY KEY (run, nth, name), FOREIGN KEY (run, nth) REFERENCES fault
) WITHOUT ROWID;
INSERT INTO struck VALUES(2,0,216,1);
CREATE TABLE moment (  -- the timeline of a run that did not hold, or that was asked for
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, at_s REAL NOT NULL, lasts_s REAL,
  kind TEXT NOT NULL,  -- phase, fault, heal, event, finding
  node TEXT, text TEXT NOT NULL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO moment VALUES(1,0,0.0010169999999999998919,NULL,'event','broker-1','quorum-role-changed role=leader epoch=1 leader=1');
INSERT INTO moment VALUES(1,1,0.002037000000000000182,NULL,'event','broker-1','controller-elected epoch=1');
INSERT INTO moment VALUES(1,2,0.0024469999999999999563,NULL,'event','broker-1','node-started node_id=1 cluster=acmay46CRnOJgMtZDoWUFA');
INSERT INTO moment VALUES(1,3,0.0024469999999999999563,NULL,'event','broker-1','listener-opened host=broker-1 port=9092');
INSERT INTO moment VALUES(1,4,0.055794000000000003314,NULL,'event','broker-1','leader-elected partition=t-0 leader=1 epoch=0 topic_id=Lc1qJm9YRiuZUhoM-IKDlA');
INSERT INTO moment VALUES(1,5,0.055794000000000003314,NULL,'event','broker-1','topic-created topic=t partitions=1');
INSERT INTO moment VALUES(1,6,0.055885999999999998177,NULL,'phase','','the workloads begin');
INSERT INTO moment VALUES(2,0,0.0010169999999999998919,NULL,'event','broker-1','quorum-role-changed role=leader epoch=1 leader=1');
INSERT INTO moment VALUES(2,1,0.002037000000000000182,NULL,'event','broker-1','controller-elected epoch=1');
INSERT INTO moment VALUES(2,2,0.0024469999999999999563,NULL,'event','broker-1','node-started node_id=1 cluster=acmay46CRnOJgMtZDoWUFA');
INSERT INTO moment VALUES(2,3,0.0024469999999999999563,NULL,'event','broker-1','listener-opened host=broker-1 port=9092');
INSERT INTO moment VALUES(2,4,0.055794000000000003314,NULL,'event','broker-1','leader-elected partition=t-0 leader=1 epoch=0 topic_id=Lc1qJm9YRiuZUhoM-IKDlA');
INSERT INTO moment VALUES(2,5,0.055794000000000003314,NULL,'event','broker-1','topic-created topic=t partitions=1');
INSERT INTO moment VALUES(2,6,0.055885999999999998177,NULL,'phase','','the workloads begin');
INSERT INTO moment VALUES(2,7,0.55588599999999999123,0.29999999999999998889,'fault','','clog#1: client-1 and broker-1 clogged for 300ms');
INSERT INTO moment VALUES(2,8,2.0558860000000001022,NULL,'phase','','everything is healed');
INSERT INTO moment VALUES(2,9,2.0566740000000001131,NULL,'phase','','every partition has had its full ISR since the heal');
INSERT INTO moment VALUES(2,10,2.0566740000000001131,NULL,'phase','','every partition has taken a write and shown it');
INSERT INTO moment VALUES(2,11,2.6579980000000000828,NULL,'phase','','everything is read once more');
INSERT INTO moment VALUES(2,12,2.6600730000000001318,NULL,'phase','','all processes are stopped');
INSERT INTO moment VALUES(2,13,2.760890999999999984,NULL,'event','broker-1','quorum-role-changed role=resigned epoch=1 leader=1');
INSERT INTO moment VALUES(2,14,2.7635649999999998271,NULL,'event','broker-1','node-stopped node_id=1');
INSERT INTO moment VALUES(3,0,0.0010169999999999998919,NULL,'event','broker-1','quorum-role-changed role=leader epoch=1 leader=1');
INSERT INTO moment VALUES(3,1,0.002037000000000000182,NULL,'event','broker-1','controller-elected epoch=1');
INSERT INTO moment VALUES(3,2,0.0024469999999999999563,NULL,'event','broker-1','node-started node_id=1 cluster=acmay46CRnOJgMtZDoWUFA');
INSERT INTO moment VALUES(3,3,0.0024469999999999999563,NULL,'event','broker-1','listener-opened host=broker-1 port=9092');
INSERT INTO moment VALUES(3,4,0.055794000000000003314,NULL,'event','broker-1','leader-elected partition=t-0 leader=1 epoch=0 topic_id=Lc1qJm9YRiuZUhoM-IKDlA');
INSERT INTO moment VALUES(3,5,0.055794000000000003314,NULL,'event','broker-1','topic-created topic=t partitions=1');
INSERT INTO moment VALUES(3,6,0.055885999999999998177,NULL,'phase','','the workloads begin');
INSERT INTO moment VALUES(3,7,2.0558860000000001022,NULL,'phase','','everything is healed');
INSERT INTO moment VALUES(3,8,2.0566740000000001131,NULL,'phase','','every partition has had its full ISR since the heal');
INSERT INTO moment VALUES(3,9,2.0566740000000001131,NULL,'phase','','every partition has taken a write and shown it');
INSERT INTO moment VALUES(3,10,2.6580029999999998935,NULL,'phase','','everything is read once more');
INSERT INTO moment VALUES(3,11,2.6600890000000001478,NULL,'phase','','all processes are stopped');
INSERT INTO moment VALUES(3,12,2.760907,NULL,'event','broker-1','quorum-role-changed role=resigned epoch=1 leader=1');
INSERT INTO moment VALUES(3,13,2.7635819999999999829,NULL,'event','broker-1','node-stopped node_id=1');
CREATE TABLE message (  -- the last ones before a run that did not hold ended
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, sent_s REAL NOT NULL,
  read_s REAL,  -- by the process that it was for; NULL: it never was
  sender TEXT NOT NULL, receiver TEXT NOT NULL, what TEXT NOT NULL, bytes INTEGER NOT NULL,
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO message VALUES(1,0,0.05480999999999999761,0.054900999999999998413,'control','broker-1','ApiVersions',34);
INSERT INTO message VALUES(1,1,0.054900999999999998413,0.05496999999999999803,'broker-1','control','ApiVersions answer',475);
INSERT INTO message VALUES(1,2,0.05496999999999999803,0.055042000000000000647,'control','broker-1','Metadata',26);
INSERT INTO message VALUES(1,3,0.055042000000000000647,0.055115999999999998326,'broker-1','control','Metadata answer',64);
INSERT INTO message VALUES(1,4,0.055115999999999998326,0.055182000000000001882,'control','broker-1','CreateTopics',40);
INSERT INTO message VALUES(1,5,0.055794000000000003314,0.055885999999999998177,'broker-1','control','CreateTopics answer',966);
INSERT INTO message VALUES(1,6,0.056028000000000001412,0.056092999999999997029,'client-2','broker-1','ApiVersions',35);
INSERT INTO message VALUES(1,7,0.056092999999999997029,0.056156999999999998585,'broker-1','client-2','ApiVersions answer',475);
INSERT INTO message VALUES(1,8,0.056156999999999998585,0.056250000000000001387,'client-2','broker-1','Metadata',46);
INSERT INTO message VALUES(1,9,0.056250000000000001387,0.056360000000000000375,'broker-1','client-2','Metadata answer',117);
CREATE TABLE state (  -- how things stood when it ended
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL, node TEXT NOT NULL, process TEXT NOT NULL,
  replicas TEXT NOT NULL,  -- a JSON array of lines
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO state VALUES(1,0,'broker-1','running, active controller of epoch 1; metadata from 0 to 10, committed to 10','["t-0: leads in epoch 0, from 0 to 2, high watermark 2; in sync 1 of 1"]');
INSERT INTO state VALUES(3,0,'broker-1','not running','[]');
CREATE TABLE name (name INTEGER PRIMARY KEY, kind TEXT NOT NULL, text TEXT NOT NULL, UNIQUE (kind, text));
INSERT INTO name VALUES(1,'event','node-started');
INSERT INTO name VALUES(2,'event','high-watermark-moved');
INSERT INTO name VALUES(3,'event','records-appended');
INSERT INTO name VALUES(4,'event','log-flushed');
INSERT INTO name VALUES(5,'event','topic-created');
INSERT INTO name VALUES(6,'event','connection-opened');
INSERT INTO name VALUES(7,'event','connection-closed');
INSERT INTO name VALUES(8,'event','records-acknowledged');
INSERT INTO name VALUES(9,'event','records-consumed');
INSERT INTO name VALUES(10,'event','listener-opened');
INSERT INTO name VALUES(11,'event','leader-elected');
INSERT INTO name VALUES(12,'event','controller-elected');
INSERT INTO name VALUES(13,'event','quorum-role-changed');
INSERT INTO name VALUES(14,'event','metadata-replayed');
INSERT INTO name VALUES(15,'count','records_sent');
INSERT INTO name VALUES(16,'count','records_acked');
INSERT INTO name VALUES(17,'count','records_failed');
INSERT INTO name VALUES(18,'count','records_read');
INSERT INTO name VALUES(19,'count','records_swept');
INSERT INTO name VALUES(20,'count','records_excused');
INSERT INTO name VALUES(21,'count','batches_acked');
INSERT INTO name VALUES(22,'count','operations');
INSERT INTO name VALUES(23,'count','client_errors');
INSERT INTO name VALUES(24,'count','corruption_detected');
INSERT INTO name VALUES(25,'count','faults_injected');
INSERT INTO name VALUES(26,'count','faults_that_hit');
INSERT INTO name VALUES(27,'seconds','mean_s');
INSERT INTO name VALUES(28,'seconds','longest_s');
INSERT INTO name VALUES(29,'seconds','unavailable_s');
INSERT INTO name VALUES(30,'seconds','failover_s');
INSERT INTO name VALUES(31,'seconds','available_after_heal_s');
INSERT INTO name VALUES(32,'check','acknowledged_survive');
INSERT INTO name VALUES(33,'check','no_duplicates');
INSERT INTO name VALUES(34,'check','order_kept');
INSERT INTO name VALUES(35,'check','bytes_intact');
INSERT INTO name VALUES(36,'check','nothing_invented');
INSERT INTO name VALUES(37,'check','reads_stable');
INSERT INTO name VALUES(38,'check','offsets_dense');
INSERT INTO name VALUES(39,'check','watermarks_monotonic');
INSERT INTO name VALUES(40,'check','timestamps_kept');
INSERT INTO name VALUES(41,'check','offsets_for_times');
INSERT INTO name VALUES(42,'check','positions_kept');
INSERT INTO name VALUES(43,'check','metadata_durable');
INSERT INTO name VALUES(44,'check','stays_available');
INSERT INTO name VALUES(45,'check','nothing_leaks');
INSERT INTO name VALUES(46,'check','identity_kept');
INSERT INTO name VALUES(47,'check','one_leader_an_epoch');
INSERT INTO name VALUES(48,'check','log_matching');
INSERT INTO name VALUES(49,'check','committed_never_truncated');
INSERT INTO name VALUES(50,'check','leader_completeness');
INSERT INTO name VALUES(51,'check','replayed_equally');
INSERT INTO name VALUES(52,'check','replicas_equal');
INSERT INTO name VALUES(53,'check','high_watermark_monotonic');
INSERT INTO name VALUES(54,'check','metadata_linearizable');
INSERT INTO name VALUES(55,'check','recovers');
INSERT INTO name VALUES(56,'check','migration_ends');
INSERT INTO name VALUES(57,'check','one_owner_a_generation');
INSERT INTO name VALUES(58,'check','released_before_given');
INSERT INTO name VALUES(59,'check','generations_grow');
INSERT INTO name VALUES(60,'check','commits_kept');
INSERT INTO name VALUES(61,'check','delivered_at_least_once');
INSERT INTO name VALUES(62,'check','groups_settle');
INSERT INTO name VALUES(63,'check','zxids_in_order');
INSERT INTO name VALUES(64,'check','no_lost_update');
INSERT INTO name VALUES(65,'check','session_order_kept');
INSERT INTO name VALUES(66,'check','znodes_survive');
INSERT INTO name VALUES(67,'check','ephemerals_end_with_sessions');
INSERT INTO name VALUES(68,'check','watches_tell_once');
INSERT INTO name VALUES(69,'check','trees_equal');
INSERT INTO name VALUES(70,'check','one_zab_leader_an_epoch');
INSERT INTO name VALUES(71,'check','ensemble_recovers');
INSERT INTO name VALUES(72,'point','broker: a change of role waits for a write to the log');
INSERT INTO name VALUES(73,'point','broker: a fetch goes on with a session that is gone');
INSERT INTO name VALUES(74,'point','broker: a fetch is answered for a partition that is followed no more');
INSERT INTO name VALUES(75,'point','broker: a fetch is out of order in its session');
INSERT INTO name VALUES(76,'point','broker: a fetch session is evicted for one that is worth more');
INSERT INTO name VALUES(77,'point','broker: a follower''s log begins in the middle of a batch');
INSERT INTO name VALUES(78,'point','broker: a leader is started again in its own epoch');
INSERT INTO name VALUES(79,'point','broker: a start sets aside a log that is not to be here');
INSERT INTO name VALUES(80,'point','broker: an idle fetch session is evicted');
INSERT INTO name VALUES(81,'point','broker: leadership ends before an append is committed');
INSERT INTO name VALUES(82,'point','broker: no producer id can be had from the controller');
INSERT INTO name VALUES(83,'point','broker: the controller does not know this registration');
INSERT INTO name VALUES(84,'point','client: a batch has waited for longer than it may');
INSERT INTO name VALUES(85,'point','client: a batch is refused behind one that failed');
INSERT INTO name VALUES(86,'point','client: a batch that is sent again turns out to be in the log');
INSERT INTO name VALUES(87,'point','client: a consumer''s position is outside of the log');
INSERT INTO name VALUES(88,'point','client: a log was cut below what a consumer has read');
INSERT INTO name VALUES(89,'point','client: a position is of a newer epoch than its leader');
INSERT INTO name VALUES(90,'point','client: a topic is made anew while it is consumed');
INSERT INTO name VALUES(91,'point','client: metadata comes from a node that is behind');
INSERT INTO name VALUES(92,'point','client: records are given up that may have been appended');
INSERT INTO name VALUES(93,'point','controller: AlterPartition is refused, for a replica may not join');
INSERT INTO name VALUES(94,'point','controller: AlterPartition is refused, for its broker began anew');
INSERT INTO name VALUES(95,'point','controller: AlterPartition is refused, for its leader was replaced');
INSERT INTO name VALUES(96,'point','controller: AlterPartition is refused, for the partition has changed');
INSERT INTO name VALUES(97,'point','controller: AlterPartition is refused, for the topic is gone');
INSERT INTO name VALUES(98,'point','controller: a broker comes back after an unclean stop');
INSERT INTO name VALUES(99,'point','controller: a broker has lost one of its log directories');
INSERT INTO name VALUES(100,'point','controller: a broker registers twice in one life');
INSERT INTO name VALUES(101,'point','controller: a broker that shuts down still leads');
INSERT INTO name VALUES(102,'point','controller: a decision is not committed in time');
INSERT INTO name VALUES(103,'point','controller: a heartbeat comes from a registration that is over');
INSERT INTO name VALUES(104,'point','controller: a leader is elected that may lack records');
INSERT INTO name VALUES(105,'point','controller: a leader knows more than the controller that it asks');
INSERT INTO name VALUES(106,'point','controller: a new controller finds a broker that is shutting down');
INSERT INTO name VALUES(107,'point','controller: a partition is left without a leader');
INSERT INTO name VALUES(108,'point','controller: after a pause, brokers are heard before sessions end');
INSERT INTO name VALUES(109,'point','controller: an eligible replica outside of the ISR is elected');
INSERT INTO name VALUES(110,'point','controller: decisions are rolled back, since leadership has ended');
INSERT INTO name VALUES(111,'point','controller: leadership ends before a decision is committed');
INSERT INTO name VALUES(112,'point','controller: leadership ends before a decision is proposed');
INSERT INTO name VALUES(113,'point','controller: the last known leader is elected');
INSERT INTO name VALUES(114,'point','controller: the session of a broker has ended');
INSERT INTO name VALUES(115,'point','ensemble store: a damaged snapshot is passed over');
INSERT INTO name VALUES(116,'point','ensemble store: a torn end is cut off');
INSERT INTO name VALUES(117,'point','ensemble: a follower forgets what was never committed');
INSERT INTO name VALUES(118,'point','ensemble: a follower is sent a snapshot');
INSERT INTO name VALUES(119,'point','ensemble: a follower is told to forget');
INSERT INTO name VALUES(120,'point','ensemble: a leader finds that a follower knows more');
INSERT INTO name VALUES(121,'point','ensemble: a leader makes way for a newer epoch that a follower knows of');
INSERT INTO name VALUES(122,'point','ensemble: a server joins a leader that others have elected');
INSERT INTO name VALUES(123,'point','groups: a commit comes from a generation that is over');
INSERT INTO name VALUES(124,'point','groups: a group has as many members as it may have');
INSERT INTO name VALUES(125,'point','groups: a group moves back to the classic protocol while it works');
INSERT INTO name VALUES(126,'point','groups: a group moves to the consumer protocol while it works');
INSERT INTO name VALUES(127,'point','groups: a member has not heard of its epoch');
INSERT INTO name VALUES(128,'point','groups: a member joins again, for the answer was lost');
INSERT INTO name VALUES(129,'point','groups: a member speaks of its offsets in an epoch that is over');
INSERT INTO name VALUES(130,'point','groups: a rebalance ends without a member that it waited for');
INSERT INTO name VALUES(131,'point','groups: an assignment is larger than a record may be');
INSERT INTO name VALUES(132,'point','groups: an assignment is not made, or not fetched, in time');
INSERT INTO name VALUES(133,'point','groups: an instance comes while its predecessor is there');
INSERT INTO name VALUES(134,'point','groups: an instance is back, and has what it had');
INSERT INTO name VALUES(135,'point','groups: an instance is replaced while it waits for its assignment');
INSERT INTO name VALUES(136,'point','groups: committed offsets expire');
INSERT INTO name VALUES(137,'point','groups: nobody has joined who could lead');
INSERT INTO name VALUES(138,'point','groups: who was given an id never came back with it');
INSERT INTO name VALUES(139,'point','log: a checkpoint is put off, since the disk is full');
INSERT INTO name VALUES(140,'point','log: a directory fails while an append to it is written');
INSERT INTO name VALUES(141,'point','log: a half-written append is cut off');
INSERT INTO name VALUES(142,'point','log: a log is cut below what was flushed');
INSERT INTO name VALUES(143,'point','log: a log is cut while it is flushed');
INSERT INTO name VALUES(144,'point','log: a log is cut while it is read');
INSERT INTO name VALUES(145,'point','log: a log of an earlier topic of that name is in the way');
INSERT INTO name VALUES(146,'point','log: a start cuts off a torn batch');
INSERT INTO name VALUES(147,'point','log: a start finds a log gone that held records');
INSERT INTO name VALUES(148,'point','log: a start finds a log without a segment');
INSERT INTO name VALUES(149,'point','log: a start finds a segment missing');
INSERT INTO name VALUES(150,'point','log: a start finds an index without its segment');
INSERT INTO name VALUES(151,'point','log: a start finds less than was committed');
INSERT INTO name VALUES(152,'point','log: a start finds less than was flushed');
INSERT INTO name VALUES(153,'point','log: an append is refused, since the disk is full');
INSERT INTO name VALUES(154,'point','log: an epoch that wrote nothing is cut off');
INSERT INTO name VALUES(155,'point','log: an index is damaged or gone, and made anew');
INSERT INTO name VALUES(156,'point','log: the sequence numbers of a batch wrap');
INSERT INTO name VALUES(157,'point','log: the state of a producer has expired');
INSERT INTO name VALUES(158,'point','metadata: a fetched snapshot is broken');
INSERT INTO name VALUES(159,'point','metadata: a snapshot is due that would tell nothing new');
INSERT INTO name VALUES(160,'point','metadata: a snapshot is replaced while it is read');
INSERT INTO name VALUES(161,'point','metadata: a start finds a snapshot that is ahead of the log');
INSERT INTO name VALUES(162,'point','metadata: a start finishes the install of a snapshot');
INSERT INTO name VALUES(163,'point','metadata: a start removes what is left of a snapshot');
INSERT INTO name VALUES(164,'point','metadata: records are freed while they are read');
INSERT INTO name VALUES(165,'point','metadata: the disk has no room for a snapshot');
INSERT INTO name VALUES(166,'point','metadata: the disk is full, and the quorum waits for room');
INSERT INTO name VALUES(167,'point','metadata: the log changes under a fetch that reads it');
INSERT INTO name VALUES(168,'point','metadata: the log is to be cut while it is synced');
INSERT INTO name VALUES(169,'point','quorum: a candidate is not elected in time');
INSERT INTO name VALUES(170,'point','quorum: a candidate is started again in its own epoch');
INSERT INTO name VALUES(171,'point','quorum: a change of voters is not committed in time');
INSERT INTO name VALUES(172,'point','quorum: a fetched snapshot replaces the log while one is made');
INSERT INTO name VALUES(173,'point','quorum: a flush is done when its epoch is over');
INSERT INTO name VALUES(174,'point','quorum: a follower is told that its log has parted');
INSERT INTO name VALUES(175,'point','quorum: a leader asks to cut what was committed');
INSERT INTO name VALUES(176,'point','quorum: a leader is started again in its own epoch');
INSERT INTO name VALUES(177,'point','quorum: a leader resigns, since no majority fetches from it');
INSERT INTO name VALUES(178,'point','quorum: a leader speaks of an epoch that is over');
INSERT INTO name VALUES(179,'point','quorum: a leader that is no voter any more resigns');
INSERT INTO name VALUES(180,'point','quorum: a new voter lags behind and is not added');
INSERT INTO name VALUES(181,'point','quorum: a pre-vote fails, and the old leader is followed again');
INSERT INTO name VALUES(182,'point','quorum: a snapshot is whole when nobody waits for it any more');
INSERT INTO name VALUES(183,'point','quorum: a snapshot vanishes while it is fetched');
INSERT INTO name VALUES(184,'point','quorum: a vote is asked for that has been given');
INSERT INTO name VALUES(185,'point','quorum: a vote is refused, since the candidate''s log is behind');
INSERT INTO name VALUES(186,'point','quorum: a vote is refused, since the epoch has a leader');
INSERT INTO name VALUES(187,'point','quorum: an answer comes too late and is dropped');
INSERT INTO name VALUES(188,'point','quorum: leadership ends while the voters change');
INSERT INTO name VALUES(189,'point','quorum: the download of a snapshot is given up');
INSERT INTO name VALUES(190,'point','quorum: the logs have parted, and there is nothing to cut');
INSERT INTO name VALUES(191,'point','quorum: voters are to change before the epoch has committed');
INSERT INTO name VALUES(192,'point','quorum: voters are to change before the last ones are committed');
INSERT INTO name VALUES(193,'point','replication: AlterPartition is answered when nobody waits for it');
INSERT INTO name VALUES(194,'point','replication: a controller''s answer is older than what is known');
INSERT INTO name VALUES(195,'point','replication: a fetch is answered with a diverging epoch');
INSERT INTO name VALUES(196,'point','replication: a fetch of an earlier life of a broker is refused');
INSERT INTO name VALUES(197,'point','replication: a follower is outside of its leader''s log');
INSERT INTO name VALUES(198,'point','replication: a follower lacks the epoch that its leader names');
INSERT INTO name VALUES(199,'point','replication: a leader has deleted what its follower lacks');
INSERT INTO name VALUES(200,'point','replication: a leader has less than its follower');
INSERT INTO name VALUES(201,'point','replication: a leader is refused, and waits for metadata');
INSERT INTO name VALUES(202,'point','replication: a refused replica may have joined all the same');
INSERT INTO name VALUES(203,'point','replication: an answer to a fetch comes too late and is dropped');
INSERT INTO name VALUES(204,'point','replication: it is not known whether AlterPartition was done');
INSERT INTO name VALUES(205,'point','replication: metadata is older than what the partition knows');
INSERT INTO name VALUES(206,'point','znode controller: /controller is no longer its own');
INSERT INTO name VALUES(207,'point','znode controller: a broker goes while the list of brokers is read');
INSERT INTO name VALUES(208,'point','znode controller: a state has changed between reading and writing');
INSERT INTO name VALUES(209,'point','znode controller: a state is not what it was known to be');
INSERT INTO name VALUES(210,'point','znode controller: all in sync came back while nobody controlled');
INSERT INTO name VALUES(211,'point','znode controller: deposed before all brokers have heard of it');
INSERT INTO name VALUES(212,'point','znode controller: elected, though the answer was lost');
INSERT INTO name VALUES(213,'histogram','acknowledgement');
INSERT INTO name VALUES(214,'histogram','without leader');
INSERT INTO name VALUES(215,'event','node-stopped');
INSERT INTO name VALUES(216,'struck','broker-client');
CREATE TABLE measure (  -- numbers of a run; zeros are left out
  run INTEGER NOT NULL REFERENCES run, name INTEGER NOT NULL REFERENCES name, value NUMERIC NOT NULL, PRIMARY KEY (run, name)
) WITHOUT ROWID;
INSERT INTO measure VALUES(1,1,1);
INSERT INTO measure VALUES(1,2,7);
INSERT INTO measure VALUES(1,3,7);
INSERT INTO measure VALUES(1,4,5);
INSERT INTO measure VALUES(1,5,1);
INSERT INTO measure VALUES(1,6,3);
INSERT INTO measure VALUES(1,7,1);
INSERT INTO measure VALUES(1,8,2);
INSERT INTO measure VALUES(1,9,2);
INSERT INTO measure VALUES(1,10,1);
INSERT INTO measure VALUES(1,11,1);
INSERT INTO measure VALUES(1,12,1);
INSERT INTO measure VALUES(1,13,1);
INSERT INTO measure VALUES(1,14,6);
INSERT INTO measure VALUES(1,15,2);
INSERT INTO measure VALUES(1,16,1);
INSERT INTO measure VALUES(1,18,2);
INSERT INTO measure VALUES(1,21,1);
INSERT INTO measure VALUES(1,27,0.0021389999999999998424);
INSERT INTO measure VALUES(1,28,0.0021389999999999998424);
INSERT INTO measure VALUES(1,29,0.0080239999999999998825);
INSERT INTO measure VALUES(1,32,1);
INSERT INTO measure VALUES(1,33,2);
INSERT INTO measure VALUES(1,34,1);
INSERT INTO measure VALUES(1,35,2);
INSERT INTO measure VALUES(1,36,2);
INSERT INTO measure VALUES(1,38,1);
INSERT INTO measure VALUES(1,39,4);
INSERT INTO measure VALUES(1,40,2);
INSERT INTO measure VALUES(1,42,2);
INSERT INTO measure VALUES(1,44,1);
INSERT INTO measure VALUES(1,46,1);
INSERT INTO measure VALUES(1,47,2);
INSERT INTO measure VALUES(1,50,1);
INSERT INTO measure VALUES(1,53,5);
INSERT INTO measure VALUES(2,1,1);
INSERT INTO measure VALUES(2,2,200);
INSERT INTO measure VALUES(2,3,200);
INSERT INTO measure VALUES(2,4,13);
INSERT INTO measure VALUES(2,5,1);
INSERT INTO measure VALUES(2,6,8);
INSERT INTO measure VALUES(2,7,8);
INSERT INTO measure VALUES(2,8,188);
INSERT INTO measure VALUES(2,9,186);
INSERT INTO measure VALUES(2,10,1);
INSERT INTO measure VALUES(2,11,1);
INSERT INTO measure VALUES(2,12,1);
INSERT INTO measure VALUES(2,13,2);
INSERT INTO measure VALUES(2,14,13);
INSERT INTO measure VALUES(2,15,211);
INSERT INTO measure VALUES(2,16,211);
INSERT INTO measure VALUES(2,18,211);
INSERT INTO measure VALUES(2,19,211);
INSERT INTO measure VALUES(2,21,183);
INSERT INTO measure VALUES(2,25,1);
INSERT INTO measure VALUES(2,26,1);
INSERT INTO measure VALUES(2,27,0.0031500000000000000222);
INSERT INTO measure VALUES(2,28,0.29822300000000001585);
INSERT INTO measure VALUES(2,29,0.30805500000000002325);
INSERT INTO measure VALUES(2,31,0.0007870000000000000476);
INSERT INTO measure VALUES(2,32,636);
INSERT INTO measure VALUES(2,33,422);
INSERT INTO measure VALUES(2,34,420);
INSERT INTO measure VALUES(2,35,424);
INSERT INTO measure VALUES(2,36,424);
INSERT INTO measure VALUES(2,37,424);
INSERT INTO measure VALUES(2,38,422);
INSERT INTO measure VALUES(2,39,370);
INSERT INTO measure VALUES(2,40,424);
INSERT INTO measure VALUES(2,42,185);
INSERT INTO measure VALUES(2,43,2);
INSERT INTO measure VALUES(2,44,1);
INSERT INTO measure VALUES(2,45,3);
INSERT INTO measure VALUES(2,46,1);
INSERT INTO measure VALUES(2,47,3);
INSERT INTO measure VALUES(2,50,1);
INSERT INTO measure VALUES(2,51,1);
INSERT INTO measure VALUES(2,53,198);
INSERT INTO measure VALUES(2,55,2);
INSERT INTO measure VALUES(2,107,1);
INSERT INTO measure VALUES(2,215,1);
INSERT INTO measure VALUES(3,1,1);
INSERT INTO measure VALUES(3,2,224);
INSERT INTO measure VALUES(3,3,224);
INSERT INTO measure VALUES(3,4,13);
INSERT INTO measure VALUES(3,5,1);
INSERT INTO measure VALUES(3,6,8);
INSERT INTO measure VALUES(3,7,8);
INSERT INTO measure VALUES(3,8,212);
INSERT INTO measure VALUES(3,9,214);
INSERT INTO measure VALUES(3,10,1);
INSERT INTO measure VALUES(3,11,1);
INSERT INTO measure VALUES(3,12,1);
INSERT INTO measure VALUES(3,13,2);
INSERT INTO measure VALUES(3,14,13);
INSERT INTO measure VALUES(3,15,211);
INSERT INTO measure VALUES(3,16,211);
INSERT INTO measure VALUES(3,18,211);
INSERT INTO measure VALUES(3,19,211);
INSERT INTO measure VALUES(3,21,211);
INSERT INTO measure VALUES(3,27,0.00016400000000000000189);
INSERT INTO measure VALUES(3,28,0.0021389999999999998424);
INSERT INTO measure VALUES(3,29,0.010099000000000000337);
INSERT INTO measure VALUES(3,31,0.0007870000000000000476);
INSERT INTO measure VALUES(3,32,636);
INSERT INTO measure VALUES(3,33,422);
INSERT INTO measure VALUES(3,34,420);
INSERT INTO measure VALUES(3,35,424);
INSERT INTO measure VALUES(3,36,424);
INSERT INTO measure VALUES(3,37,424);
INSERT INTO measure VALUES(3,38,422);
INSERT INTO measure VALUES(3,39,426);
INSERT INTO measure VALUES(3,40,424);
INSERT INTO measure VALUES(3,42,213);
INSERT INTO measure VALUES(3,43,2);
INSERT INTO measure VALUES(3,44,1);
INSERT INTO measure VALUES(3,45,3);
INSERT INTO measure VALUES(3,46,1);
INSERT INTO measure VALUES(3,47,3);
INSERT INTO measure VALUES(3,50,1);
INSERT INTO measure VALUES(3,51,1);
INSERT INTO measure VALUES(3,53,222);
INSERT INTO measure VALUES(3,55,2);
INSERT INTO measure VALUES(3,107,1);
INSERT INTO measure VALUES(3,215,1);
CREATE TABLE histogram (  -- times of a run; the buckets are the same in all, so that they can be added up
  run INTEGER NOT NULL REFERENCES run, name INTEGER NOT NULL REFERENCES name,
  below_us INTEGER NOT NULL,  -- the first microsecond that is too long for the bucket
  count INTEGER NOT NULL,
  PRIMARY KEY (run, name, below_us)
) WITHOUT ROWID;
INSERT INTO histogram VALUES(1,213,2560,1);
INSERT INTO histogram VALUES(2,213,128,8);
INSERT INTO histogram VALUES(2,213,160,110);
INSERT INTO histogram VALUES(2,213,192,53);
INSERT INTO histogram VALUES(2,213,224,7);
INSERT INTO histogram VALUES(2,213,256,2);
INSERT INTO histogram VALUES(2,213,2560,1);
INSERT INTO histogram VALUES(2,213,262144,1);
INSERT INTO histogram VALUES(2,213,327680,1);
INSERT INTO histogram VALUES(3,213,128,6);
INSERT INTO histogram VALUES(3,213,160,128);
INSERT INTO histogram VALUES(3,213,192,63);
INSERT INTO histogram VALUES(3,213,224,11);
INSERT INTO histogram VALUES(3,213,256,2);
INSERT INTO histogram VALUES(3,213,2560,1);
CREATE TABLE series (  -- numbers over virtual time, of the runs that have a timeline
  run INTEGER NOT NULL REFERENCES run, nth INTEGER NOT NULL,
  name TEXT NOT NULL, "of" TEXT NOT NULL,  -- "lag" of a group
  begin_s REAL NOT NULL, step_s INTEGER NOT NULL,
  points TEXT NOT NULL,  -- a JSON array, a number for each step; zeros at the end are left out
  PRIMARY KEY (run, nth)
) WITHOUT ROWID;
INSERT INTO series VALUES(1,0,'acknowledged','',0.055885999999999998177,1,'[1]');
INSERT INTO series VALUES(2,0,'acknowledged','',0.055885999999999998177,1,'[99,100,12]');
INSERT INTO series VALUES(3,0,'acknowledged','',0.055885999999999998177,1,'[99,100,12]');
CREATE VIEW failure AS
  SELECT run.id, run.scenario, run.seed, run.verdict,
         COALESCE(finding."check", 'gate') AS "check", COALESCE(finding.what, gate.what, '') AS what, finding.at_s, run.run,
         COALESCE(program.label, run.program) AS program
  FROM run LEFT JOIN program ON program.program = run.program
  LEFT JOIN finding ON finding.run = run.run AND finding.nth = 0 LEFT JOIN gate ON gate.run = run.run AND gate.nth = 0
  WHERE run.verdict <> 'held';
CREATE VIEW measured AS
  SELECT run.id, run.scenario, run.seed, name.kind, name.text AS name, measure.value
  FROM measure JOIN run USING (run) JOIN name USING (name);
CREATE VIEW coverage AS  -- how many runs saw each product event, and how often it happened
  SELECT name.text AS event, COUNT(*) AS runs, SUM(measure.value) AS times
  FROM measure JOIN name USING (name) WHERE name.kind = 'event' GROUP BY name.name
;
CREATE VIEW reached AS  -- marked places of the code, also those that no run came to
  SELECT name.text AS point, COALESCE(came.runs, 0) AS runs, COALESCE(came.times, 0) AS times
  FROM name LEFT JOIN (SELECT one.name, COUNT(*) AS runs, SUM(value) AS times FROM measure JOIN name AS one USING (name)
                       WHERE one.kind = 'point' GROUP BY one.name) AS came  -- all numbers are read once, not once a point
       USING (name) WHERE name.kind = 'point'
;
CREATE VIEW compared AS  -- how much each check compared
  SELECT name.text AS "check", COUNT(*) AS runs, SUM(measure.value) AS compared
  FROM measure JOIN name USING (name) WHERE name.kind = 'check' GROUP BY name.name
;
CREATE VIEW fault_ledger AS
  SELECT kind, COUNT(*) AS injected, SUM(effects > 0) AS changed_something FROM fault GROUP BY kind;
CREATE VIEW struck_ledger AS  -- the same by program and by what they struck; empty: nothing
  SELECT run.program, fault.kind, COALESCE(name.text, '') AS struck, COUNT(*) AS injected,
         COALESCE(SUM(struck.effects > 0), 0) AS changed_something, COALESCE(SUM(struck.effects), 0) AS effects
  FROM fault JOIN run USING (run) LEFT JOIN struck USING (run, nth) LEFT JOIN name ON name.name = struck.name
  GROUP BY run.program, fault.kind, name.text
;
CREATE VIEW percentile AS  -- times by scenario, in seconds, each to a quarter of itself
  SELECT scenario, name, total AS count, MIN(below_us) FILTER (WHERE so_far * 2 >= total) / 1e6 AS p50_s,
         MIN(below_us) FILTER (WHERE so_far * 10 >= total * 9) / 1e6 AS p90_s,
         MIN(below_us) FILTER (WHERE so_far * 100 >= total * 99) / 1e6 AS p99_s,
         MIN(below_us) FILTER (WHERE so_far * 1000 >= total * 999) / 1e6 AS p999_s, MAX(below_us) / 1e6 AS most_s
  FROM (SELECT scenario, name, below_us, SUM(count) OVER (PARTITION BY scenario, name ORDER BY below_us) AS so_far,
               SUM(count) OVER (PARTITION BY scenario, name) AS total
        FROM (SELECT run.scenario, name.text AS name, below_us, SUM(count) AS count
              FROM histogram JOIN run USING (run) JOIN name USING (name) GROUP BY run.scenario, name.text, below_us))
  GROUP BY scenario, name
;
CREATE VIEW sampled AS  -- each point of each series
  SELECT run.id, run.scenario, run.seed, series.name, series."of", begin_s + step_s * one.key AS at_s, one.value
  FROM series JOIN run USING (run) JOIN json_each(series.points) AS one
;
CREATE VIEW scenario_summary AS
  SELECT scenario, COUNT(*) AS runs, SUM(verdict = 'held') AS held, MIN(seed) AS first_seed, MAX(seed) AS last_seed,
         SUM(wall_s) AS wall_s, SUM(virtual_s) AS virtual_s
  FROM run GROUP BY scenario;
CREATE VIEW trend AS  -- by program, the oldest first
  SELECT program.program, label, since, COUNT(run.run) AS runs, SUM(run.verdict <> 'held') AS not_held,
         SUM(run.virtual_s) / MAX(SUM(run.wall_s), 1e-9) AS speed,  -- virtual seconds in a second
         (SELECT SUM(measure.value) FROM measure JOIN name USING (name) JOIN run AS one USING (run)
          WHERE one.program = program.program AND name.kind = 'seconds' AND name.text = 'failover_s') / COUNT(run.run) AS failover_s
  FROM program JOIN run USING (program) GROUP BY program.program ORDER BY since
;
COMMIT;
