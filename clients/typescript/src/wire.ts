// Made from proto/openapi.json by `UPDATE=1 node scripts/generate.js`.

export interface Routes {
  /** Lists the collections of a database. It needs the right `read`. */
  "GET /v1/collections": { request: undefined; answer: plain_ListCollectionsResponse };
  /** Creates a collection. The declaration needs `collection`. It needs the right `manage`. */
  "POST /v1/collections": { request: Declaration; answer: plain_CreateCollectionResponse };
  /** Drops a collection with its rows. It needs the right `manage`. */
  "DELETE /v1/collections/{collection}": { request: undefined; answer: plain_DropCollectionResponse };
  /** Returns a collection's declaration, and the state of its segments and indexes. It needs the right `read`. */
  "GET /v1/collections/{collection}": { request: undefined; answer: DescribeResponse };
  /** Creates a collection, or changes it to match the declaration. It needs the right `manage`. */
  "PUT /v1/collections/{collection}": { request: Declaration; answer: plain_ApplyCollectionResponse };
  /** Groups rows, and computes counts, minimums, maximums, sums and means. It needs the right `read`. */
  "POST /v1/collections/{collection}/aggregate": { request: AggregateRequest; answer: AggregateResponse };
  /** Shows the words that a text index makes of a text. It needs the right `read`. */
  "POST /v1/collections/{collection}/analyze": { request: AnalyzeRequest; answer: plain_AnalyzeResponse };
  /** Reads a page of the rows that were written and deleted after a cursor or a moment. It needs the right `read`. */
  "POST /v1/collections/{collection}/changes": { request: ChangesRequest; answer: ChangesResponse };
  /** Counts the rows that pass a filter. It needs the right `read`. */
  "POST /v1/collections/{collection}/count": { request: CountRequest; answer: CountResponse };
  /** Deletes rows by their ids or by a filter. It needs the right `write`. */
  "POST /v1/collections/{collection}/delete": { request: DeleteRequest; answer: DeleteResponse };
  /** Deletes all rows of one tenant, atomically. It needs the right `write`. */
  "POST /v1/collections/{collection}/drop_tenant": { request: DropTenantRequest; answer: DropTenantResponse };
  /** Shows the plan of a search, and the ways that are not taken. It needs the right `read`. */
  "POST /v1/collections/{collection}/explain": { request: ExplainRequest; answer: plain_ExplainResponse };
  /** Streams the rows as they were when the request began. It needs the right `read`. */
  "POST /v1/collections/{collection}/export": { request: ExportRequest; answer: ExportResponse };
  /** Seals the growing segments. It needs the right `write`. */
  "POST /v1/collections/{collection}/flush": { request: FlushRequest; answer: FlushResponse };
  /** Reads rows by their ids. Ids that do not exist are left out. It needs the right `read`. */
  "POST /v1/collections/{collection}/get": { request: GetRequest; answer: GetResponse };
  /** Adds rows. Those whose ids exist are skipped. It needs the right `write`. */
  "POST /v1/collections/{collection}/insert": { request: InsertRequest; answer: InsertResponse };
  /** Reads the rows that pass a filter, page by page. It needs the right `read`. */
  "POST /v1/collections/{collection}/scroll": { request: ScrollRequest; answer: ScrollResponse };
  /** Finds the rows nearest to words, to a vector or to another row. It needs the right `read`. */
  "POST /v1/collections/{collection}/search": { request: SearchRequest; answer: SearchResponse };
  /** Makes many searches with the same options. It needs the right `read`. */
  "POST /v1/collections/{collection}/search_batch": { request: SearchBatchRequest; answer: SearchBatchResponse };
  /** Lists the tenants of a collection with a shard key, page by page. It needs the right `read`. */
  "POST /v1/collections/{collection}/tenants": { request: TenantsRequest; answer: TenantsResponse };
  /** Sets some columns of the given rows, or of all that pass a filter. It needs the right `write`. */
  "POST /v1/collections/{collection}/update": { request: UpdateRequest; answer: UpdateResponse };
  /** Adds rows, or replaces the whole rows of the same ids. It needs the right `write`. */
  "POST /v1/collections/{collection}/upsert": { request: UpsertRequest; answer: UpsertResponse };
}

export interface Calls {
  /** Changes the password that the caller signed in with. It needs no right. */
  "Access/ChangePassword": { request: vicinal_v1_ChangePasswordRequest; answer: vicinal_v1_ChangePasswordResponse };
  /** Makes a key. The answer is the only place where its secret ever appears. It needs the right `admin` on everything. */
  "Access/CreateKey": { request: vicinal_v1_CreateKeyRequest; answer: vicinal_v1_CreateKeyResponse };
  /** It needs the right `admin` on everything. */
  "Access/CreateUser": { request: vicinal_v1_CreateUserRequest; answer: vicinal_v1_CreateUserResponse };
  /** It needs the right `admin` on everything. */
  "Access/DropKey": { request: vicinal_v1_DropKeyRequest; answer: vicinal_v1_DropKeyResponse };
  /** Drops a role that no user or key has. It needs the right `admin` on everything. */
  "Access/DropRole": { request: vicinal_v1_DropRoleRequest; answer: vicinal_v1_DropRoleResponse };
  /** It needs the right `admin` on everything. */
  "Access/DropUser": { request: vicinal_v1_DropUserRequest; answer: vicinal_v1_DropUserResponse };
  /** Ends the cookies of all users and keys, on all nodes. A cookie that holds a JWT ends with its token. It needs feature level 17. It needs the right `admin` on everything. */
  "Access/EndSessions": { request: vicinal_v1_EndSessionsRequest; answer: vicinal_v1_EndSessionsResponse };
  /** Adds a grant to a role, and creates the role if it is new. The grant replaces one with the same right and scope. It needs the right `admin` on everything. */
  "Access/GrantRight": { request: vicinal_v1_GrantRightRequest; answer: vicinal_v1_GrantRightResponse };
  /** It needs the right `admin` on everything. */
  "Access/ListKeys": { request: vicinal_v1_ListKeysRequest; answer: vicinal_v1_ListKeysResponse };
  /** It needs the right `admin` on everything. */
  "Access/ListRoles": { request: vicinal_v1_ListRolesRequest; answer: vicinal_v1_ListRolesResponse };
  /** It needs the right `admin` on everything. */
  "Access/ListUsers": { request: vicinal_v1_ListUsersRequest; answer: vicinal_v1_ListUsersResponse };
  /** Lets a running export go on with the credentials of this request, such as a newer token. They must be those of the same caller, and open the same rows. Send it to the node that has the export, before the old credentials end. NOT_FOUND if the caller has no such export there. It needs no right. */
  "Access/RenewExport": { request: vicinal_v1_RenewExportRequest; answer: vicinal_v1_RenewExportResponse };
  /** It needs the right `admin` on everything. */
  "Access/RevokeRight": { request: vicinal_v1_RevokeRightRequest; answer: vicinal_v1_RevokeRightResponse };
  /** Gives a key a new secret. The old one stays valid for a while. It needs the right `admin` on everything. */
  "Access/RotateKey": { request: vicinal_v1_RotateKeyRequest; answer: vicinal_v1_RotateKeyResponse };
  /** It needs the right `admin` on everything. */
  "Access/UpdateKey": { request: vicinal_v1_UpdateKeyRequest; answer: vicinal_v1_UpdateKeyResponse };
  /** It needs the right `admin` on everything. */
  "Access/UpdateUser": { request: vicinal_v1_UpdateUserRequest; answer: vicinal_v1_UpdateUserResponse };
  /** Describes the caller. It needs no right. */
  "Access/WhoAmI": { request: vicinal_v1_WhoAmIRequest; answer: vicinal_v1_WhoAmIResponse };
  /** Returns what is wrong or slow, and what to do about it. It needs the right `admin` on everything. */
  "Admin/Findings": { request: vicinal_v1_FindingsRequest; answer: vicinal_v1_FindingsResponse };
  /** Returns a profile of one node's CPU, heap or tasks. It needs the right `admin` on everything. */
  "Admin/Profile": { request: vicinal_v1_ProfileRequest; answer: vicinal_v1_ProfileResponse };
  /** Returns the last slow requests, with their plans. It needs the right `admin` on everything. */
  "Admin/Slow": { request: vicinal_v1_SlowRequest; answer: vicinal_v1_SlowResponse };
  /** Returns the node's properties and resource use. It needs the right `manage`. */
  "Admin/Stats": { request: vicinal_v1_StatsRequest; answer: vicinal_v1_StatsResponse };
  /** Returns rates, latencies and resources of the last day, for each node and in total. Like `Slow` and `Findings`, it asks all nodes, names those that stay silent for a second, and needs no majority. It needs the right `admin` on everything. */
  "Admin/Windows": { request: vicinal_v1_WindowsRequest; answer: vicinal_v1_WindowsResponse };
  /** Lets a shard's replicas stay where they were before the move that is under way. It is refused if nothing moves, if the old replica is gone, or if the cluster would begin the same move again. It needs the right `admin` on everything. */
  "Cluster/CancelMove": { request: vicinal_v1_CancelMoveRequest; answer: vicinal_v1_CancelMoveResponse };
  /** Begins to move all replicas off a node, or takes that back. It is safe to repeat. It needs the right `admin` on everything. */
  "Cluster/Drain": { request: vicinal_v1_DrainRequest; answer: vicinal_v1_DrainResponse };
  /** Replaces a shard whose replicas are all on silent nodes by an empty one. Its rows are lost for good. It needs feature level 8. It needs the right `admin` on everything. */
  "Cluster/GiveUpShard": { request: vicinal_v1_GiveUpShardRequest; answer: vicinal_v1_GiveUpShardResponse };
  /** Holds the feature level, so that a release with that level can still open the data. Requests that need a higher one are refused until Upgrade. INVALID_ARGUMENT if the data may need a higher level already, or if a node does not have this one. It is safe to repeat. It needs the right `admin` on everything. */
  "Cluster/HoldLevel": { request: vicinal_v1_HoldLevelRequest; answer: vicinal_v1_HoldLevelResponse };
  /** Makes a token with which one node can join. It is refused if this node has no peer port. It needs the right `admin` on everything. */
  "Cluster/Invite": { request: vicinal_v1_InviteRequest; answer: vicinal_v1_InviteResponse };
  /** Begins to move a shard's replica to another node. Status shows the progress. It needs the right `admin` on everything. */
  "Cluster/Move": { request: vicinal_v1_MoveRequest; answer: vicinal_v1_MoveResponse };
  /** Takes a node out of the cluster for good. It is refused if a shard would be left without a live majority. It needs the right `admin` on everything. */
  "Cluster/Remove": { request: vicinal_v1_RemoveRequest; answer: vicinal_v1_RemoveResponse };
  /** Says whether every shard would keep a majority if a node stopped now. It needs the right `admin` on everything. */
  "Cluster/RestartCheck": { request: vicinal_v1_RestartCheckRequest; answer: vicinal_v1_RestartCheckResponse };
  /** Says which nodes have the shards of a collection. Any node takes any request, so a client needs this only to save a step. It needs the right `read` on the collection. It needs the right `read`. */
  "Cluster/Route": { request: vicinal_v1_RouteRequest; answer: vicinal_v1_RouteResponse };
  /** Returns the nodes, the shards with their replicas, the moves under way and the feature level. It needs the right `admin` on everything. */
  "Cluster/Status": { request: vicinal_v1_StatusRequest; answer: vicinal_v1_StatusResponse };
  /** Raises a held level to the highest one that all nodes have, and holds it there. This cannot be undone. It changes nothing if no level is held, and is safe to repeat. It needs the right `admin` on everything. */
  "Cluster/Upgrade": { request: vicinal_v1_UpgradeRequest; answer: vicinal_v1_UpgradeResponse };
  /** Adds a column to a collection while it is read and written. Rows that are there answer its default, or null. ALREADY_EXISTS for the name of a column that is there. It needs the right `manage`. */
  "Collections/AddColumn": { request: vicinal_v1_AddColumnRequest; answer: vicinal_v1_AddColumnResponse };
  /** Creates a collection, or updates it to match the declaration. It can change segment limits and indexes, add columns and, with `drop_columns`, drop columns. Live segments are re-indexed in the background while searches continue. It needs the right `manage`. */
  "Collections/ApplyCollection": { request: vicinal_v1_ApplyCollectionRequest; answer: vicinal_v1_ApplyCollectionResponse };
  /** Counts the tokens of texts by a model that the server runs, so that chunks can be cut to fit it. It needs the right `write`. */
  "Collections/CountTokens": { request: vicinal_v1_CountTokensRequest; answer: vicinal_v1_CountTokensResponse };
  /** Creates a collection. ALREADY_EXISTS if there is one of that name or alias. It needs the right `manage`. */
  "Collections/CreateCollection": { request: vicinal_v1_CreateCollectionRequest; answer: vicinal_v1_CreateCollectionResponse };
  /** Creates a database without collections. A database is also made by its first collection. It needs feature level 13. ALREADY_EXISTS if it is there. It needs the right `manage`. */
  "Collections/CreateDatabase": { request: vicinal_v1_CreateDatabaseRequest; answer: vicinal_v1_CreateDatabaseResponse };
  /** Returns a collection's declaration and the state of its segments and indexes. It needs the right `read`. */
  "Collections/DescribeCollection": { request: vicinal_v1_DescribeCollectionRequest; answer: vicinal_v1_DescribeCollectionResponse };
  /** Removes an alias. NOT_FOUND if it is not there. It needs the right `manage`. */
  "Collections/DropAlias": { request: vicinal_v1_DropAliasRequest; answer: vicinal_v1_DropAliasResponse };
  /** Drops a collection, its rows, its files and its aliases. NOT_FOUND if it is not there. It needs the right `manage`. */
  "Collections/DropCollection": { request: vicinal_v1_DropCollectionRequest; answer: vicinal_v1_DropCollectionResponse };
  /** Drops a column. It disappears from reads and writes at once, but its bytes stay in existing segments until they are rewritten. NOT_FOUND if there is no such column. It needs the right `manage`. */
  "Collections/DropColumn": { request: vicinal_v1_DropColumnRequest; answer: vicinal_v1_DropColumnResponse };
  /** Drops a database that has no collections. `default` always stays. It needs feature level 13. NOT_FOUND if it is not there. It needs the right `manage`. */
  "Collections/DropDatabase": { request: vicinal_v1_DropDatabaseRequest; answer: vicinal_v1_DropDatabaseResponse };
  /** Lists the aliases of a database, by name. It needs the right `read`. */
  "Collections/ListAliases": { request: vicinal_v1_ListAliasesRequest; answer: vicinal_v1_ListAliasesResponse };
  /** Lists the collections of a database, by name. It needs the right `read`. */
  "Collections/ListCollections": { request: vicinal_v1_ListCollectionsRequest; answer: vicinal_v1_ListCollectionsResponse };
  /** Lists the databases in which the caller may read something, by name. It needs the right `read`. */
  "Collections/ListDatabases": { request: vicinal_v1_ListDatabasesRequest; answer: vicinal_v1_ListDatabasesResponse };
  /** Lists the models that a collection may use. It needs the right `read`. */
  "Collections/ListModels": { request: vicinal_v1_ListModelsRequest; answer: vicinal_v1_ListModelsResponse };
  /** Gives a collection another name, or moves it to another database. No row is copied, and its aliases follow. It needs `manage` on both names, and feature level 13. Grants and quotas stay with the names. ALREADY_EXISTS if a collection or an alias has the new name. It needs the right `manage`. */
  "Collections/RenameCollection": { request: vicinal_v1_RenameCollectionRequest; answer: vicinal_v1_RenameCollectionResponse };
  /** Points an alias at a collection, replacing its previous target. It needs the right `manage`. */
  "Collections/SetAlias": { request: vicinal_v1_SetAliasRequest; answer: vicinal_v1_SetAliasResponse };
  /** Gives a page of the rows that were written and deleted after a cursor. It needs the right read. Versions that have ended since come only with the right manage, or under a grant with `history`. A cursor that is out of reach, or of another collection or history, is INVALID_ARGUMENT. The error then has a detail with the earliest time in reach. It needs the right `read`. */
  "History/Changes": { request: vicinal_v1_ChangesRequest; answer: vicinal_v1_ChangesResponse };
  /** Makes a writable copy of a collection, which shares its files. It also brings a drop back. It needs the right `manage`. */
  "History/CloneCollection": { request: vicinal_v1_CloneCollectionRequest; answer: vicinal_v1_CloneCollectionResponse };
  /** Says how far back one can go, and lists the drops and the writes that ended many rows. It needs the right `manage`. */
  "History/DescribeHistory": { request: vicinal_v1_DescribeHistoryRequest; answer: vicinal_v1_DescribeHistoryResponse };
  /** Removes what is deleted or dropped from all nodes and from the store. It is safe to repeat. It needs the right `manage`. */
  "History/Erase": { request: vicinal_v1_EraseRequest; answer: vicinal_v1_EraseResponse };
  /** Writes earlier rows again and deletes new ones. It is not atomic, and a second run does the rest. It needs the right `manage`. */
  "History/Undo": { request: vicinal_v1_UndoRequest; answer: vicinal_v1_UndoResponse };
  /** Has every replica read and check its files, and walk its graphs. It needs the right `manage`. */
  "History/VerifyCollection": { request: vicinal_v1_VerifyCollectionRequest; answer: vicinal_v1_VerifyCollectionResponse };
  /** Groups the rows that pass a filter and computes exact aggregates: counts by value, minimums, maximums, sums and means. It needs the right `read`. */
  "Rows/Aggregate": { request: vicinal_v1_AggregateRequest; answer: vicinal_v1_AggregateResponse };
  /** Counts the rows of a collection, or those that pass a filter. It needs the right `read`. */
  "Rows/Count": { request: vicinal_v1_CountRequest; answer: vicinal_v1_CountResponse };
  /** Deletes rows by id or by a filter. Ids that do not exist are ignored. It needs the right `write`. */
  "Rows/Delete": { request: vicinal_v1_DeleteRequest; answer: vicinal_v1_DeleteResponse };
  /** Deletes all rows of one value of the shard key, atomically. It needs the right `write`. */
  "Rows/DropTenant": { request: vicinal_v1_DropTenantRequest; answer: vicinal_v1_DropTenantResponse };
  /** Embeds the texts of rows that have no vector in a column with a model, a page at a time. A row whose text changes meanwhile never gets the vector of its old text. It needs the right `write`. */
  "Rows/Embed": { request: vicinal_v1_EmbedRequest; answer: vicinal_v1_EmbedResponse };
  /** Seals the growing segments. It needs the right `write`. */
  "Rows/Flush": { request: vicinal_v1_FlushRequest; answer: vicinal_v1_FlushResponse };
  /** Reads rows by id. Ids that do not exist are left out. It needs the right `read`. */
  "Rows/Get": { request: vicinal_v1_GetRequest; answer: vicinal_v1_GetResponse };
  /** Adds rows. A row whose id already exists is skipped and listed in the response. It needs the right `write`. */
  "Rows/Insert": { request: vicinal_v1_InsertRequest; answer: vicinal_v1_InsertResponse };
  /** Lists the values of the shard key that rows have, with the number of their rows. It needs the right `read`. */
  "Rows/ListTenants": { request: vicinal_v1_ListTenantsRequest; answer: vicinal_v1_ListTenantsResponse };
  /** Reads all rows page by page, sorted by a column or in an internal order that writes do not change. A row is returned exactly once if it exists, and passes the filter if any, from the first page to the last. It needs the right `read`. */
  "Rows/Scroll": { request: vicinal_v1_ScrollRequest; answer: vicinal_v1_ScrollResponse };
  /** Sets columns of existing rows, selected by id or by a filter. All other columns, including vectors, keep their values. It needs the right `write`. */
  "Rows/Update": { request: vicinal_v1_UpdateRequest; answer: vicinal_v1_UpdateResponse };
  /** Adds rows, replacing whole rows of the same id. It needs the right `write`. */
  "Rows/Upsert": { request: vicinal_v1_UpsertRequest; answer: vicinal_v1_UpsertResponse };
  /** Shows the words that a text index makes of a text. It needs the right `read`. */
  "Search/Analyze": { request: vicinal_v1_AnalyzeRequest; answer: vicinal_v1_AnalyzeResponse };
  /** Shows the plan for each segment and the predicted cost of the alternatives. With `analyze`, also runs the search and reports measurements. It needs the right `read`. */
  "Search/Explain": { request: vicinal_v1_ExplainRequest; answer: vicinal_v1_ExplainResponse };
  /** Draws a sample of the vectors as points in a plane. It takes seconds, at the priority of index builds. A node draws at most 2 maps at once, and refuses more with RESOURCE_EXHAUSTED. It needs the right `read`. */
  "Search/Map": { request: vicinal_v1_MapRequest; answer: vicinal_v1_MapResponse };
  /** Finds the k rows nearest to one vector. It needs the right `read`. */
  "Search/Search": { request: vicinal_v1_SearchRequest; answer: vicinal_v1_SearchResponse };
  /** Finds the k rows nearest to each of many vectors. It needs the right `read`. */
  "Search/SearchBatch": { request: vicinal_v1_SearchBatchRequest; answer: vicinal_v1_SearchBatchResponse };
  /** Removes a snapshot, and the files that no other one needs. NOT_FOUND if it is not there. It needs the right `manage`. */
  "Snapshots/DeleteSnapshot": { request: vicinal_v1_DeleteSnapshotRequest; answer: vicinal_v1_DeleteSnapshotResponse };
  /** Lists the snapshots of a store, oldest first. It needs the right `manage`. */
  "Snapshots/ListSnapshots": { request: vicinal_v1_ListSnapshotsRequest; answer: vicinal_v1_ListSnapshotsResponse };
  /** Makes a server refuse the writes of clients, and lets a sync replace its rows. It is safe to repeat. It needs the right `manage`. */
  "Standby/Demote": { request: vicinal_v1_DemoteRequest; answer: vicinal_v1_DemoteResponse };
  /** Says whether the server is a standby, of whom, and how far it is. It needs the right `read`. */
  "Standby/DescribeStandby": { request: vicinal_v1_DescribeStandbyRequest; answer: vicinal_v1_DescribeStandbyResponse };
  /** Gives what the sync of a table keeps with its collection. It needs the right read on all its rows. It needs the right `read`. */
  "Standby/DescribeTableSync": { request: vicinal_v1_DescribeTableSyncRequest; answer: vicinal_v1_DescribeTableSyncResponse };
  /** Gives all users, keys and roles as opaque texts, with the hashes of their secrets. It needs the right `admin` on everything. */
  "Standby/ExportAccess": { request: vicinal_v1_ExportAccessRequest; answer: vicinal_v1_ExportAccessResponse };
  /** Makes the caller the owner of a standby. It is ABORTED while another owner has precedence. It needs the right `manage`. */
  "Standby/Follow": { request: vicinal_v1_FollowRequest; answer: vicinal_v1_FollowResponse };
  /** Gives the schema, partitions and properties that Milvus' clients have declared, as opaque bytes. It needs the right `read`. */
  "Standby/GetNotes": { request: vicinal_v1_GetNotesRequest; answer: vicinal_v1_GetNotesResponse };
  /** Replaces the users, keys and roles of a standby by these. The caller's own user or key stays. It needs the right `admin` on everything. */
  "Standby/MirrorAccess": { request: vicinal_v1_MirrorAccessRequest; answer: vicinal_v1_MirrorAccessResponse };
  /** Makes a standby take the writes of clients, and none of a sync. It is safe to repeat. It needs the right `manage`. */
  "Standby/Promote": { request: vicinal_v1_PromoteRequest; answer: vicinal_v1_PromoteResponse };
  /** Stores how far the owner is. It is ABORTED if the standby has another owner. It needs the right `manage`. */
  "Standby/ReportProgress": { request: vicinal_v1_ReportProgressRequest; answer: vicinal_v1_ReportProgressResponse };
  /** Stores that, and makes the caller the owner. It needs the right write on all rows. From then on, a write with another token in the header `vicinal-table-sync` is ABORTED. Writes without that header go on. It needs the right `write`. */
  "Standby/ReportTableSync": { request: vicinal_v1_ReportTableSyncRequest; answer: vicinal_v1_ReportTableSyncResponse };
  /** Gives them to a copy. It needs the right `manage`. */
  "Standby/SetNotes": { request: vicinal_v1_SetNotesRequest; answer: vicinal_v1_SetNotesResponse };
  /** Makes the store this cluster's, and ends a conflict with a copy of it. Sweeps then remove all packs that this cluster does not name, also those of the other cluster. It needs the right `admin` on everything. */
  "Store/ClaimStore": { request: vicinal_v1_ClaimStoreRequest; answer: vicinal_v1_ClaimStoreResponse };
  /** Reads packs from the store, past the caches, and reports those that are damaged or missing. It needs the right `manage`. */
  "Store/VerifyStore": { request: vicinal_v1_VerifyStoreRequest; answer: vicinal_v1_VerifyStoreResponse };
  /** Loads a far collection into the caches of every node that has a replica. Codes come first, and the rest as far as there is room. It is safe to repeat. It needs the right `manage`. */
  "Store/WarmCollection": { request: vicinal_v1_WarmCollectionRequest; answer: vicinal_v1_WarmCollectionResponse };
  /** Stops a trial and keeps the live index. Has no effect on a finished trial. NOT_FOUND if there was no trial since the server started. It needs the right `manage`. */
  "Trials/CancelTrial": { request: vicinal_v1_CancelTrialRequest; answer: vicinal_v1_CancelTrialResponse };
  /** Returns the progress or outcome of a collection's last trial. NOT_FOUND if there was none since the server started. It needs the right `manage`. */
  "Trials/GetTrial": { request: vicinal_v1_GetTrialRequest; answer: vicinal_v1_GetTrialResponse };
  /** Starts a trial and returns. The new index is built beside the live one on the largest sealed segments, at low priority. Recent user queries are then replayed on both in turn. The new index wins if it reaches `min_recall` and is clearly better at its `objective`. It is then declared as by ApplyCollection, and all segments get it in the background. Otherwise nothing changes. Fails with ALREADY_EXISTS while another trial of the collection runs. It needs the right `manage`. */
  "Trials/StartTrial": { request: vicinal_v1_StartTrialRequest; answer: vicinal_v1_StartTrialResponse };
}

export interface Streams {
  /** Streams the declaration and the rows as they were when the call began. Later writes, merges and schema changes do not show. The export is complete if the stream ends with OK. A server runs at most 16 exports at once, and ends one that is not read for ten minutes. It needs the right `read`. */
  "Rows/Export": { request: vicinal_v1_ExportRequest; answer: vicinal_v1_ExportResponse };
  /** Takes a snapshot. Writes the files that the store lacks, then the snapshot itself. Streams progress, and the last response has the snapshot. If the caller disconnects, no snapshot is created. It needs the right `manage`. */
  "Snapshots/CreateSnapshot": { request: vicinal_v1_CreateSnapshotRequest; answer: vicinal_v1_CreateSnapshotResponse };
  /** Restores collections from a snapshot, each atomically. Fails with DATA_LOSS and the file's name if a file is damaged, or with ALREADY_EXISTS if a name is taken. It needs the right `manage`. */
  "Snapshots/RestoreSnapshot": { request: vicinal_v1_RestoreSnapshotRequest; answer: vicinal_v1_RestoreSnapshotResponse };
  /** Upserts the rows that one tenant has in a snapshot. Its other rows stay. This is not atomic, and may be repeated. NOT_FOUND if the snapshot has no row of the tenant. It needs the right `manage`. */
  "Snapshots/RestoreTenant": { request: vicinal_v1_RestoreTenantRequest; answer: vicinal_v1_RestoreTenantResponse };
  /** Reads every file of a snapshot and reports the damaged ones. It needs the right `manage`. */
  "Snapshots/VerifySnapshot": { request: vicinal_v1_VerifySnapshotRequest; answer: vicinal_v1_VerifySnapshotResponse };
}

export type AggregateRequest = {
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** Such as `avg(price)`, with `count`, `min`, `max`, `sum` or `avg`. `count(*)` is always there. */
  figures?: Array<string> | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** Columns, paths such as `meta.brand`, or units of a timestamp from `second(created)` to `year(created)`. */
  group_by?: Array<string> | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The most groups to return. Default: 100. */
  limit?: number | undefined;
  /** Which groups come first. Default: `count`, those with the most rows. */
  order?: GroupOrder | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** Reverse that order: the fewest rows first, or descending keys. Nulls still come last. */
  reversed?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
};

/** What the answer of every read ends with. */
export type AggregateResponse = {
  /** The rows that pass. */
  count: number;
  /** All groups, also those past the limit. */
  group_count: number;
  /** Each has the texts of `group_by` and `figures` as its keys, and `count(*)`. */
  groups: Array<Row>;
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  /** The types of the keys of a group, but for counts. */
  types: { [key: string]: string };
};

export type AnalyzeRequest = {
  /** The text index, if not the default one. */
  index?: string | undefined;
  text: string;
};

export type Balance = "least" | "round_robin" | "hash";

export type ChangedRows = {
  /** Whether the rows are gone, or no longer pass. They then have only `id` and the shard key. */
  is_deleted: boolean;
  position: Position;
  rows: Array<Row>;
  time: string;
};

export type ChangesRequest = {
  /** Begin so many milliseconds before now, by the server's clock. */
  ago_ms?: number | null | undefined;
  /** The columns of written rows. Default: all. */
  columns?: Array<string> | undefined;
  /** From the page before, an export or a snapshot. Default: the feed begins now. */
  cursor?: string | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Begin after this timestamp. */
  since?: string | null | undefined;
  /** If nothing has changed, wait so long for a change. At most 60,000. */
  wait_ms?: number | undefined;
};

export type ChangesResponse = {
  /** Earlier rows have their defaults in these, even if a dropped column had the same name. */
  added_columns: Array<string>;
  /** Those of one id come in order. */
  changes: Array<ChangedRows>;
  /** Where the next page begins. */
  cursor: string;
  /** The times of the erasures since the cursor. The deletes of their rows have come. */
  erasures?: Array<string> | undefined;
  /** Whether every write has come that was acknowledged before this request. */
  is_caught_up: boolean;
  /** The type of `id` and of each column of the collection. */
  types: { [key: string]: string };
};

export type Consistency = "strong" | "session" | "bounded" | "eventual";

/** How safe a write was when it was acknowledged, in the shard with the fewest copies. */
export type Copies = {
  /** With `replication: async`: some shard has not applied it yet, and is missing from the counts. */
  pending: boolean;
  /** The voters that have it on their disks. */
  synced: number;
  voters: number;
};

export type CountRequest = {
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
};

/** What the answer of every read ends with. */
export type CountResponse = {
  count: number;
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
};

export type Declaration = {
  /** Whether a shard splits by itself when it grows too large. Default: false. */
  auto_split?: boolean | null | undefined;
  /** Its name, if the path has none. */
  collection?: string | null | undefined;
  /** The scalar columns. */
  columns?: Array<ScalarColumn> | undefined;
  /** Its database, if the address names none. */
  database?: string | null | undefined;
  /** The text index of searches that name none. */
  default_text?: string | undefined;
  /** The vector column of searches that name none. */
  default_vector?: string | undefined;
  /** A shard of a far collection stays near until its vectors have this size. */
  far_above_bytes?: number | null | undefined;
  /** The type of the ids. Default: `int64`. */
  id?: "int64" | "string" | undefined;
  /** Further copies, which answer reads and do not vote. */
  readers?: number | undefined;
  /** The voting copies of each shard: 1, 3, 5 or 7. Default: the nodes, at most 3. */
  replicas?: number | null | undefined;
  /** When a write is acknowledged. Default: `quorum`. */
  replication?: "quorum" | "sync" | "async" | undefined;
  /** When a growing segment is sealed. */
  segments?: SegmentLimits | null | undefined;
  /** The column of strings or integers that names each row's tenant. It is fixed once the collection exists. */
  shard_key?: string | null | undefined;
  /** The shards that the rows are spread over. Raising it splits shards. Default: 1. */
  shards?: number | null | undefined;
  /** The size from which it does. Default: 64 GiB. */
  split_above_bytes?: number | null | undefined;
  /** With `sync`: whether a write fails if a voter lacks it by then. Default: false. */
  sync_strict?: boolean | null | undefined;
  /** With `sync`: how long a write waits for the last voters. Default: 1,000. */
  sync_wait_ms?: number | null | undefined;
  /** The text indexes. Default: those that the collection has. */
  texts?: Array<TextIndex> | null | undefined;
  /** Where sealed vectors live. */
  tier?: "near" | "far" | undefined;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
  /** Lets rows expire. */
  ttl?: Ttl | null | undefined;
  /** The columns of dense and sparse vectors, and of lists of vectors. */
  vectors?: Array<VectorColumn> | undefined;
};

export type DeleteRequest = {
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** The rows to delete. Ids that do not exist are ignored. */
  ids?: Array<Id> | null | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
  /** One for each row or id, from a get with `with_versions`. A row is written only if it still has that version. The empty text expects that there is no row. */
  versions?: Array<string> | undefined;
};

/** What the answer of every write ends with. */
export type DeleteResponse = {
  /** It is left out if the only copy has applied the write. */
  copies?: Copies | null | undefined;
  deleted: number;
  /** With `versions`: the places in `ids`, from 0, of those that have not that version. */
  left_out?: Array<number> | null | undefined;
  positions: Array<Position>;
};

export type DescribeResponse = (plain_DescribeCollectionResponse) & ({
  declaration?: Declaration | undefined;
  types: { [key: string]: string };
});

/** How much rows should differ, from 0 to 1. `true` is 0.5. */
export type Diversity = boolean | number | DiversityOptions;

export type DiversityOptions = {
  column?: string | undefined;
  diversity?: number | undefined;
};

export type DropTenantRequest = {
  /** The tenant. One without rows is no error. */
  key: Id;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
};

/** What the answer of every write ends with. */
export type DropTenantResponse = {
  /** It is left out if the only copy has applied the write. */
  copies?: Copies | null | undefined;
  deleted: number;
  /** With `versions`: the places in `ids`, from 0, of those that have not that version. */
  left_out?: Array<number> | null | undefined;
  positions: Array<Position>;
};

export type Embed = {
  /** The column of strings that is embedded, or several. */
  from: EmbedSources;
  /** Its name in the server's configuration. */
  model: string;
  /** Its name at its endpoint. Default: that of the configuration. */
  own_name?: string | undefined;
  /** Put before the text of a search. Default: that of the configuration. */
  query_prefix?: string | null | undefined;
  /** Put before the text of a row. Default: that of the configuration. */
  row_prefix?: string | null | undefined;
};

export type EmbedSources = string | Array<string>;

/** How the vectors of an answer are written. */
export type Encoding = "numbers" | "base64";

/** Why a request failed. */
export type Error = {
  /** The code of gRPC in lower case, such as `not_found`. */
  code: string;
  /** Further facts, as encoded protobuf messages. */
  details: Array<ErrorDetail>;
  /** If a cursor or a moment is out of reach: the earliest time in reach, in microseconds since 1970. */
  earliest_us?: string | null | undefined;
  /** Whether a write may have taken effect, or still may, also in part. It says nothing of a read. */
  may_be_applied: boolean;
  /** The cause, and the way out. */
  message: string;
  /** A stable name for the cause, such as `OVERLOADED`. It is `OTHER` if the code says all. */
  reason: string;
  /** The milliseconds after which the same request may succeed, if the server knows. */
  retry_after_ms?: number | null | undefined;
};

export type ErrorDetail = {
  /** The name of the message, such as `google.rpc.RetryInfo`. */
  type: string;
  /** The message in base64. */
  value: string;
};

/** An id, or a list of ids and vectors. A text among them is an id. */
export type Examples = string | number | Array<unknown>;

export type ExplainRequest = {
  /** A text to search for by its meaning. The model of the vector column embeds it. */
  about?: string | null | undefined;
  /** Whether a row needs all words. */
  all_words?: boolean | undefined;
  /** Accept an answer from the result cache. */
  allow_cached?: boolean | undefined;
  /** Also run the search, and measure it. */
  analyze?: boolean | undefined;
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** Plan the search as one of a batch of this size. */
  batch_queries?: number | undefined;
  /** What `row` holds. `*` is all scalar columns, and `**` adds the vectors. */
  columns?: Array<string> | undefined;
  /** Run every way of every segment this many times. */
  compare_rounds?: number | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** Let the total and the facets count the groups of `group_by`, and not rows. */
  count_groups?: boolean | undefined;
  /** To page through the hits: `""` for the first page, then the `next` of the page before. */
  cursor?: string | null | undefined;
  /** The rows of each ranking in that fusion, or before `formula` and `diverse`. Default: 100, and 50 for `rerank`. */
  depth?: number | undefined;
  /** Prefer hits that differ from those before them. */
  diverse?: Diversity | undefined;
  /** The candidates that an index keeps. */
  effort?: number | null | undefined;
  /** Compare with every row. */
  exact?: boolean | undefined;
  /** Count them by these too. */
  facets?: Array<Facet> | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** A number to rank the rows found by, highest first. It may read `score`, columns and `parameters`; after a fusion also `text_score` and `vector_score`. */
  formula?: string | null | undefined;
  /** How the rankings by words and by a vector are fused. Default: `rrf`. */
  fuse?: Fusion | null | undefined;
  /** Find `k` groups by this column, or by a path such as `meta.brand`. */
  group_by?: string | undefined;
  /** The rows of each group. Default: 1. */
  group_size?: number | undefined;
  /** Say where the words stand. It adds the searched texts to `row`. */
  highlight?: boolean | undefined;
  /** The id of a row, to find rows like it. The row itself is among them. */
  id?: Id | null | undefined;
  /** The score at which hits begin. */
  inner_radius?: number | null | undefined;
  /** How many hits. Default: 10. It may be 0 if the matches are counted. */
  k?: number | null | undefined;
  /** With a shard key: the tenant. Only its rows are found. `id` needs it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** Rows and vectors that the hits should be like. These rows are not among them. */
  like?: Examples | null | undefined;
  /** How these examples become a search. Default: `average`. */
  like_method?: LikeMethod | null | undefined;
  /** The same as a share, from 0 to 100. */
  min_percent?: number | null | undefined;
  /** The mean recall to reach. Default: that of the column, or 0.95. */
  min_recall?: number | null | undefined;
  /** How many of the different words a row needs. Default: 1. */
  min_words?: number | null | undefined;
  /** How many of the nearest rows to skip. */
  offset?: number | undefined;
  /** Order all matches by these keys, such as `-published`, `price` or `score`. With this, `total` or `facets`, a search for nothing or for a blank text matches all rows. */
  order_by?: Array<string> | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** Take the last word of the text as a prefix, as while somebody types. */
  prefix?: boolean | undefined;
  /** A tree of stages, in place of all these. */
  query?: Stage | null | undefined;
  /** The score at which hits end. */
  radius?: number | null | undefined;
  /** A reranker of the server's configuration. It scores the first rows for `text`, or else for `about`. */
  rerank?: string | null | undefined;
  /** The columns that it reads. Default: those of the text index. */
  rerank_columns?: Array<string> | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Leave out an example that is not there or has no vector. */
  skip_missing?: boolean | undefined;
  /** Give each highlight a `snippet` of about so many characters, in the place of the whole texts. */
  snippets?: number | undefined;
  /** Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets in the text. */
  syntax?: boolean | undefined;
  /** Words to rank by. With `vector`, `id`, `about` or `like`, both rankings are fused. */
  text?: string | null | undefined;
  /** The text index, if not the default one. */
  text_index?: string | null | undefined;
  /** The weight of the words in that fusion. Default: 1. */
  text_weight?: number | null | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
  /** Count all matches. */
  total?: boolean | undefined;
  /** Let words of 5 letters have one typo, and words of 9 letters two. */
  typos?: boolean | undefined;
  /** Rows and vectors that the hits should be unlike. */
  unlike?: Examples | null | undefined;
  /** A dense or sparse vector, or a list of vectors, to search for. */
  vector?: Vector | null | undefined;
  /** The vector column, if not the default one. */
  vector_column?: string | null | undefined;
  /** The id of a row. The plan then says how each stage treats it. */
  why?: Id | null | undefined;
};

export type ExportPage = {
  rows: Array<Row>;
};

export type ExportRequest = {
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
};

/** The first line has `count` and `types`, and the others have `rows`. */
export type ExportResponse = ExportStart | ExportPage;

/** What the answer of every read ends with. */
export type ExportStart = {
  /** How many rows follow. */
  count: number;
  /** Where `changes` goes on from exactly these rows. */
  cursor: string | null;
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  types: { [key: string]: string };
};

/** A column, a path such as `meta.brand`, a unit of time such as `month(created)`, `min_max(price)` for the ends of a slider, or one of these with options. */
export type Facet = string | FacetOptions;

export type FacetCounts = {
  column: string;
  /** Likewise the greatest. */
  max?: unknown | undefined;
  /** For `min_max(column)`: the least number or timestamp, unless no match has one. */
  min?: unknown | undefined;
  /** All different values, also those past the limit. */
  value_count: number;
  values: Array<FacetValue>;
};

/** Counts the matches by their values. */
export type FacetOptions = {
  /** Ascending numbers or timestamps. The ranges before, between and behind them are counted. */
  bounds?: Array<unknown> | undefined;
  column: string;
  /** What the user has chosen here. It holds for the hits and the other facets, and not for this one. */
  filter?: string | null | undefined;
  /** The most values. Default: 10. */
  limit?: number | undefined;
  /** Which values come first. Default: `count`, those with the most rows. */
  order?: GroupOrder | null | undefined;
};

export type FacetValue = {
  count: number;
  /** The bound that a range includes, and the one before which it ends. An open end is null. */
  range?: Array<unknown> | null | undefined;
  /** Null for a range. */
  value: unknown;
};

export type FlushRequest = {
  /** Also wait until every segment has its index. */
  wait_indexed?: boolean | undefined;
};

export type FlushResponse = {
  sealed_segments: number;
};

export type Fusion = "rrf" | "min_max" | "dbsf" | "arctan";

export type GetRequest = {
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** The columns of each row. `*`, the default, is all scalar columns, and `**` adds the vectors. */
  columns?: Array<string> | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** The rows to read. */
  ids: Array<Id>;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
  /** Also return the version of each row, for a write on that condition. */
  with_versions?: boolean | undefined;
};

/** What the answer of every read ends with. */
export type GetResponse = {
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  rows: Array<Row>;
  /** The type of `id` and of each column. */
  types: { [key: string]: string };
  /** With `with_versions`: one for each row. */
  versions?: Array<string> | null | undefined;
};

export type GroupOrder = "count" | "key";

export type Highlight = {
  column: string;
  /** The text's place in an array, or 0. */
  item: number;
  /** The start and the end of each word, in bytes of UTF-8. */
  ranges: Array<[number,number]>;
  /** With `snippets`: the part of the text that the ranges are in. */
  snippet?: string | undefined;
};

/** A row that a search has found. */
export type Hit = {
  /** With `group_by`: the value of that column. */
  group?: unknown | undefined;
  /** With `highlight`: the texts that have words of the search. */
  highlights?: Array<Highlight> | undefined;
  id: string;
  /** Across tenants it has the shard key too, since ids may repeat. */
  row: Row;
  score: number;
  /** The stages that handed the row up, by name. */
  stages?: { [key: string]: StageRank } | undefined;
};

export type Id = string | number;

export type InsertRequest = {
  /** Objects with `id` and the columns. A column that is left out gets its default, or null. */
  rows: Array<Row>;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
};

/** What the answer of every write ends with. */
export type InsertResponse = {
  /** The places in `rows`, from 0, of those that were skipped. */
  already_exists: Array<number>;
  /** It is left out if the only copy has applied the write. */
  copies?: Copies | null | undefined;
  inserted: number;
  positions: Array<Position>;
};

export type LikeMethod = "average" | "best" | "sum";

/** Each is a bool, a number, a text, `{"timestamp": TEXT}`, or a list of these. */
export type Parameters = { [key: string]: unknown };

/** A place in the history of a shard. */
export type Position = {
  index: string;
  shard: string;
};

/** The values of a row under the names of their columns, and its `id`. */
export type Row = { [key: string]: unknown };

export type ScalarColumn = {
  /** The value of rows that leave the column out. */
  default?: unknown | undefined;
  /** Whether its values go to the store with the vectors of a far collection. */
  far?: boolean | null | undefined;
  /** What filters ask in place of the column. Default: `auto`. */
  index?: "auto" | "none" | "bitmap" | "sorted" | "inverted" | "trigram" | undefined;
  name: string;
  nullable?: boolean | undefined;
  type: "bool" | "int8" | "int16" | "int32" | "int64" | "float32" | "float64" | "string" | "timestamp" | "json" | "array<bool>" | "array<int8>" | "array<int16>" | "array<int32>" | "array<int64>" | "array<float32>" | "array<float64>" | "array<string>" | "array<timestamp>";
};

export type ScrollRequest = {
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** The columns of each row. `*`, the default, is all scalar columns, and `**` adds the vectors. */
  columns?: Array<string> | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** The `next` of the page before. */
  cursor?: string | undefined;
  /** Whether the largest values come first. */
  descending?: boolean | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The rows of a page. Default: 100. */
  limit?: number | undefined;
  /** A column or `id` to sort by. Default: an order that writes do not change. */
  order_by?: string | null | undefined;
  /** About the most bytes of a page, before it becomes JSON. */
  page_bytes?: number | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
};

/** What the answer of every read ends with. */
export type ScrollResponse = {
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** The `cursor` of the next page, or null after the last. */
  next: string | null;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  rows: Array<Row>;
  /** The type of `id` and of each column. */
  types: { [key: string]: string };
  /** With `with_versions`: one for each row. */
  versions?: Array<string> | null | undefined;
};

export type SearchBatchRequest = {
  /** In place of `vectors`: a text for each search, which the column's model embeds. */
  abouts?: Array<string> | null | undefined;
  /** Whether a row needs all words. */
  all_words?: boolean | undefined;
  /** Accept an answer from the result cache. */
  allow_cached?: boolean | undefined;
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** What `row` holds. `*` is all scalar columns, and `**` adds the vectors. */
  columns?: Array<string> | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** Let the total and the facets count the groups of `group_by`, and not rows. */
  count_groups?: boolean | undefined;
  /** The rows of each ranking in that fusion, or before `formula` and `diverse`. Default: 100, and 50 for `rerank`. */
  depth?: number | undefined;
  /** Prefer hits that differ from those before them. */
  diverse?: Diversity | undefined;
  /** The candidates that an index keeps. */
  effort?: number | null | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** Compare with every row. */
  exact?: boolean | undefined;
  /** Count them by these too. */
  facets?: Array<Facet> | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** A number to rank the rows found by, highest first. It may read `score`, columns and `parameters`; after a fusion also `text_score` and `vector_score`. */
  formula?: string | null | undefined;
  /** How the rankings by words and by a vector are fused. Default: `rrf`. */
  fuse?: Fusion | null | undefined;
  /** Find `k` groups by this column, or by a path such as `meta.brand`. */
  group_by?: string | undefined;
  /** The rows of each group. Default: 1. */
  group_size?: number | undefined;
  /** Say where the words stand. It adds the searched texts to `row`. */
  highlight?: boolean | undefined;
  /** The score at which hits begin. */
  inner_radius?: number | null | undefined;
  /** How many hits. Default: 10. It may be 0 if the matches are counted. */
  k?: number | null | undefined;
  /** With a shard key: the tenant. Only its rows are found. `id` needs it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The same as a share, from 0 to 100. */
  min_percent?: number | null | undefined;
  /** The mean recall to reach. Default: that of the column, or 0.95. */
  min_recall?: number | null | undefined;
  /** How many of the different words a row needs. Default: 1. */
  min_words?: number | null | undefined;
  /** How many of the nearest rows to skip. */
  offset?: number | undefined;
  /** Order all matches by these keys, such as `-published`, `price` or `score`. With this, `total` or `facets`, a search for nothing or for a blank text matches all rows. */
  order_by?: Array<string> | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** Take the last word of the text as a prefix, as while somebody types. */
  prefix?: boolean | undefined;
  /** A tree of stages for each search, in place of these three. */
  queries?: Array<Stage> | null | undefined;
  /** The score at which hits end. */
  radius?: number | null | undefined;
  /** A reranker of the server's configuration. It scores the first rows for `text`, or else for `about`. */
  rerank?: string | null | undefined;
  /** The columns that it reads. Default: those of the text index. */
  rerank_columns?: Array<string> | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Give each highlight a `snippet` of about so many characters, in the place of the whole texts. */
  snippets?: number | undefined;
  /** Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets in the text. */
  syntax?: boolean | undefined;
  /** The text index, if not the default one. */
  text_index?: string | null | undefined;
  /** The weight of the words in that fusion. Default: 1. */
  text_weight?: number | null | undefined;
  /** Words for each search. With `vectors` or `abouts`, each is fused with its vector. */
  texts?: Array<string> | null | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
  /** Count all matches. */
  total?: boolean | undefined;
  /** Let words of 5 letters have one typo, and words of 9 letters two. */
  typos?: boolean | undefined;
  /** The vector column, if not the default one. */
  vector_column?: string | null | undefined;
  /** A vector for each search. */
  vectors?: Array<Vector> | null | undefined;
};

/** What the answer of every read ends with. */
export type SearchBatchResponse = {
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** Whether a higher or a lower score means a closer match. */
  nearer: "higher" | "lower";
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  report: plain_SearchReport;
  /** One for each search, in their order. */
  results: Array<SearchResult>;
  /** The type of `id` and of each column. */
  types: { [key: string]: string };
};

export type SearchRequest = {
  /** A text to search for by its meaning. The model of the vector column embeds it. */
  about?: string | null | undefined;
  /** Whether a row needs all words. */
  all_words?: boolean | undefined;
  /** Accept an answer from the result cache. */
  allow_cached?: boolean | undefined;
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** What `row` holds. `*` is all scalar columns, and `**` adds the vectors. */
  columns?: Array<string> | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** Let the total and the facets count the groups of `group_by`, and not rows. */
  count_groups?: boolean | undefined;
  /** To page through the hits: `""` for the first page, then the `next` of the page before. */
  cursor?: string | null | undefined;
  /** The rows of each ranking in that fusion, or before `formula` and `diverse`. Default: 100, and 50 for `rerank`. */
  depth?: number | undefined;
  /** Prefer hits that differ from those before them. */
  diverse?: Diversity | undefined;
  /** The candidates that an index keeps. */
  effort?: number | null | undefined;
  /** How the vectors of the answer are written. Default: `numbers`. */
  encoding?: Encoding | null | undefined;
  /** Compare with every row. */
  exact?: boolean | undefined;
  /** Count them by these too. */
  facets?: Array<Facet> | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** A number to rank the rows found by, highest first. It may read `score`, columns and `parameters`; after a fusion also `text_score` and `vector_score`. */
  formula?: string | null | undefined;
  /** How the rankings by words and by a vector are fused. Default: `rrf`. */
  fuse?: Fusion | null | undefined;
  /** Find `k` groups by this column, or by a path such as `meta.brand`. */
  group_by?: string | undefined;
  /** The rows of each group. Default: 1. */
  group_size?: number | undefined;
  /** Say where the words stand. It adds the searched texts to `row`. */
  highlight?: boolean | undefined;
  /** The id of a row, to find rows like it. The row itself is among them. */
  id?: Id | null | undefined;
  /** The score at which hits begin. */
  inner_radius?: number | null | undefined;
  /** How many hits. Default: 10. It may be 0 if the matches are counted. */
  k?: number | null | undefined;
  /** With a shard key: the tenant. Only its rows are found. `id` needs it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** Rows and vectors that the hits should be like. These rows are not among them. */
  like?: Examples | null | undefined;
  /** How these examples become a search. Default: `average`. */
  like_method?: LikeMethod | null | undefined;
  /** The same as a share, from 0 to 100. */
  min_percent?: number | null | undefined;
  /** The mean recall to reach. Default: that of the column, or 0.95. */
  min_recall?: number | null | undefined;
  /** How many of the different words a row needs. Default: 1. */
  min_words?: number | null | undefined;
  /** How many of the nearest rows to skip. */
  offset?: number | undefined;
  /** Order all matches by these keys, such as `-published`, `price` or `score`. With this, `total` or `facets`, a search for nothing or for a blank text matches all rows. */
  order_by?: Array<string> | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** Take the last word of the text as a prefix, as while somebody types. */
  prefix?: boolean | undefined;
  /** A tree of stages, in place of all these. */
  query?: Stage | null | undefined;
  /** The score at which hits end. */
  radius?: number | null | undefined;
  /** A reranker of the server's configuration. It scores the first rows for `text`, or else for `about`. */
  rerank?: string | null | undefined;
  /** The columns that it reads. Default: those of the text index. */
  rerank_columns?: Array<string> | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Leave out an example that is not there or has no vector. */
  skip_missing?: boolean | undefined;
  /** Give each highlight a `snippet` of about so many characters, in the place of the whole texts. */
  snippets?: number | undefined;
  /** Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets in the text. */
  syntax?: boolean | undefined;
  /** Words to rank by. With `vector`, `id`, `about` or `like`, both rankings are fused. */
  text?: string | null | undefined;
  /** The text index, if not the default one. */
  text_index?: string | null | undefined;
  /** The weight of the words in that fusion. Default: 1. */
  text_weight?: number | null | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
  /** Count all matches. */
  total?: boolean | undefined;
  /** Let words of 5 letters have one typo, and words of 9 letters two. */
  typos?: boolean | undefined;
  /** Rows and vectors that the hits should be unlike. */
  unlike?: Examples | null | undefined;
  /** A dense or sparse vector, or a list of vectors, to search for. */
  vector?: Vector | null | undefined;
  /** The vector column, if not the default one. */
  vector_column?: string | null | undefined;
};

/** What the answer of every read ends with. */
export type SearchResponse = {
  /** Set if there are fewer than `k` hits because a stage has reached its `depth`. */
  ended_by_depth?: boolean | null | undefined;
  /** One for each of the request's. */
  facets?: Array<FacetCounts> | undefined;
  /** Nearest first. */
  hits: Array<Hit>;
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** Whether a higher or a lower score means a closer match. */
  nearer: "higher" | "lower";
  /** With `cursor`: that of the next page, or null after the last. */
  next: string | null;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  report: plain_SearchReport;
  /** With `total` or `facets`: all rows that the text finds, and the nearest `depth` rows of a vector. With `count_groups`, their groups. */
  total?: number | null | undefined;
  /** With `total`: whether a stage reached its `depth`, so that more rows might match. */
  total_is_bounded?: boolean | null | undefined;
  /** The type of `id` and of each column. */
  types: { [key: string]: string };
};

export type SearchResult = {
  /** Set if there are fewer than `k` hits because a stage has reached its `depth`. */
  ended_by_depth?: boolean | null | undefined;
  /** One for each of the request's. */
  facets?: Array<FacetCounts> | undefined;
  /** Nearest first. */
  hits: Array<Hit>;
  /** With `total` or `facets`: all rows that the text finds, and the nearest `depth` rows of a vector. With `count_groups`, their groups. */
  total?: number | null | undefined;
  /** With `total`: whether a stage reached its `depth`, so that more rows might match. */
  total_is_bounded?: boolean | null | undefined;
};

export type SegmentLimits = {
  max_bytes?: number | undefined;
  max_interval_s?: number | undefined;
  max_rows?: number | undefined;
};

export type SessionPosition = {
  index: Unsigned;
  shard: Unsigned;
};

export type SparseVector = {
  indices: Array<number>;
  values: Array<number>;
};

export type SparseWeights = { [key: string]: number };

/** A stage of a search. It has one of `text`, `about`, `vector`, `id`, `like`, `fuse`, `formula`, `diverse` and `rerank`. */
export type Stage = {
  /** A text that the column's model embeds. */
  about?: string | null | undefined;
  /** Whether a row needs all words. */
  all_words?: boolean | undefined;
  /** The vector column, if not the default one. */
  column?: string | null | undefined;
  /** The columns that it reads. Default: those of the text index. */
  columns?: Array<string> | undefined;
  /** The most rows that it passes to the next stage. Default: 100. */
  depth?: number | undefined;
  /** Reorders the rows of its input, so that each differs from those before it. */
  diverse?: Diversity | undefined;
  /** The candidates that an index keeps. */
  effort?: number | null | undefined;
  /** Compare with every row. */
  exact?: boolean | undefined;
  /** A condition for this stage and its inputs. */
  filter?: string | null | undefined;
  /** A number to rank the rows of its inputs by, highest first. It may read columns, `score`, and the stages below it by their names. */
  formula?: string | null | undefined;
  /** How the rankings of the inputs are fused. */
  fuse?: Fusion | null | undefined;
  /** A row whose vector is searched for. */
  id?: Id | null | undefined;
  /** The text index, if not the default one. */
  index?: string | null | undefined;
  /** The stages whose rows it scores. */
  inputs?: Array<Stage> | undefined;
  /** The tenant of their ids, if the search has none. */
  key?: Id | null | undefined;
  /** Rows and vectors that its rows should be like. No stage finds these rows. */
  like?: Examples | null | undefined;
  /** How these examples become a search. Default: `average`. */
  method?: LikeMethod | null | undefined;
  /** The same as a share, from 0 to 100. */
  min_percent?: number | null | undefined;
  /** The mean recall to reach. */
  min_recall?: number | null | undefined;
  /** How many of the different words a row needs. Default: 1. */
  min_words?: number | null | undefined;
  /** A reranker of the server's configuration. */
  model?: string | null | undefined;
  /** Its name in the `stages` of a hit. */
  name?: string | undefined;
  /** The values of the `{names}` in `filter`, `scope` and `formula`. */
  parameters?: Parameters | null | undefined;
  /** Take the last word as a prefix. */
  prefix?: boolean | undefined;
  /** The score at which its rows end. */
  radius?: number | null | undefined;
  /** A question, for which `model` scores the first `depth` rows of its input. Default: 50. */
  rerank?: string | null | undefined;
  /** The constant of `rrf`. Default: 60. */
  rrf_k?: number | null | undefined;
  /** A filter. Only its rows are found, and only they count in the statistics of words. */
  scope?: string | null | undefined;
  /** Leave out an example that is not there or has no vector. */
  skip_missing?: boolean | undefined;
  /** Read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets. */
  syntax?: boolean | undefined;
  /** Words to rank by. */
  text?: string | null | undefined;
  /** Let words of 5 letters have one typo, and words of 9 letters two. */
  typos?: boolean | undefined;
  /** Rows and vectors that its rows should be unlike. */
  unlike?: Examples | null | undefined;
  /** A dense or sparse vector, or a list of vectors, to rank by. */
  vector?: Vector | null | undefined;
  /** Its weight as an input of a fusion. Default: 1. */
  weight?: number | null | undefined;
};

export type StageRank = {
  /** From 1. */
  rank: number;
  score: number;
};

export type StopWords = string | Array<string> | { [key: string]: Array<string> };

export type Synonym = Array<string> | { [key: string]: Array<string> };

export type TenantSize = {
  /** An estimate of the bytes of its vectors and other values. */
  bytes: number;
  key: string;
  rows: number;
  shard: string;
};

export type TenantsRequest = {
  /** The page begins after this key. Give the `next` of the previous page. */
  after?: Id | null | undefined;
  /** How a replica is chosen. */
  balance?: Balance | null | undefined;
  /** How fresh the answer must be. Default: `strong`. */
  consistency?: Consistency | null | undefined;
  /** The tenants of a page. Default: 1,000. */
  limit?: number | undefined;
  /** Accept an answer that lacks shards or segments. `missing_rows` then names them. */
  partial_ok?: boolean | undefined;
  /** The `positions` of the caller's writes and the `read_at` of its reads, for `session`. */
  session?: Array<SessionPosition> | undefined;
  /** Milliseconds until the caller gives up. */
  timeout_ms?: number | undefined;
};

/** What the answer of every read ends with. */
export type TenantsResponse = {
  /** With `partial_ok`: a line for each part that the answer lacks. */
  missing_rows?: Array<string> | undefined;
  /** The `after` of the next page, or null after the last. */
  next: string | null;
  /** In a cluster: how far each shard was when it was read. */
  read_at?: Array<Position> | undefined;
  /** In the order of their keys. */
  tenants: Array<TenantSize>;
  /** The type of `key`. */
  types: { [key: string]: string };
};

export type TextIndex = {
  /** `fold`, the default, or `keep`. */
  accents?: string | undefined;
  /** How much a row's length counts. Default: 0.75. */
  b?: number | null | undefined;
  /** A list of string columns, or each with how often its words count. */
  columns: Array<string> | { [key: string]: number };
  /** How much the repeats of a word count. Default: 1.2. */
  k1?: number | null | undefined;
  /** The language whose stems are taken, such as `english`. Default: `none`. */
  language?: string | undefined;
  name: string;
  /** Whether phrases can be searched. Default: true. */
  positions?: boolean | null | undefined;
  /** `words`, the default, `code` or `products`. */
  split?: string | undefined;
  /** A language such as `english`, a list, or both as `{ english: [etc] }`. `[]` is none. */
  stop_words?: StopWords | null | undefined;
  /** Signs that count as letters, such as `+#`. Left out, this and the following keep their values. */
  symbols?: string | null | undefined;
  /** Each is a list of words that find each other, or `{ nyc: [new york] }` for one way. */
  synonyms?: Array<Synonym> | null | undefined;
};

export type Ttl = {
  /** The timestamp column with the end of each row. */
  column: string;
};

export type Unsigned = string | number;

export type UpdateRequest = {
  /** With `in_parts`: the `next` of the answer before. */
  cursor?: string | undefined;
  /** A condition, such as `price < {max} and category in ["a", "b"]`. */
  filter?: string | null | undefined;
  /** With `values`: update any number of rows, a part in each call. Repeat the call with the answer's `next` as `cursor` until there is none. The first call changes nothing. */
  in_parts?: boolean | undefined;
  /** With a shard key: the tenant. The request sees only its rows. Ids need it, unless a row rule fixes it. */
  key?: Id | null | undefined;
  /** The values of the `{names}` in the condition. They are never read as its text. */
  parameters?: Parameters | null | undefined;
  /** Objects with `id` and the same columns. A shard key among them stands for `key`. */
  rows?: Array<Row> | null | undefined;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
  /** In place of `rows`: the values for all rows that pass `filter`. */
  values?: Row | null | undefined;
  /** One for each row or id, from a get with `with_versions`. A row is written only if it still has that version. The empty text expects that there is no row. */
  versions?: Array<string> | undefined;
};

/** What the answer of every write ends with. */
export type UpdateResponse = {
  /** It is left out if the only copy has applied the write. */
  copies?: Copies | null | undefined;
  /** The places in `rows`, from 0, of those that do not exist, do not pass the filter or have another version. */
  missing: Array<number>;
  /** With `in_parts`: the `cursor` of the next part. It is null after the last. */
  next?: string | null | undefined;
  positions: Array<Position>;
  updated: number;
};

export type UpsertRequest = {
  /** An existing row is replaced only if it passes this filter. */
  condition?: string | null | undefined;
  /** Skip rows whose ids are new. */
  existing_only?: boolean | undefined;
  /** The values of the `{names}` in the condition, or in `replace`. */
  parameters?: Parameters | null | undefined;
  /** The same write deletes the other rows that pass this filter, such as the old chunks of a document. */
  replace?: string | null | undefined;
  /** Objects with `id` and the columns. A column that is left out gets its default, or null. */
  rows: Array<Row>;
  /** Milliseconds until the caller gives up. A write that timed out may still happen. */
  timeout_ms?: number | undefined;
  /** One for each row or id, from a get with `with_versions`. A row is written only if it still has that version. The empty text expects that there is no row. */
  versions?: Array<string> | undefined;
};

/** What the answer of every write ends with. */
export type UpsertResponse = {
  /** It is left out if the only copy has applied the write. */
  copies?: Copies | null | undefined;
  /** With `replace`: the other rows that were deleted. */
  deleted?: number | null | undefined;
  inserted: number;
  /** The places in `rows`, from 0, of those that were skipped. */
  left_out: Array<number>;
  positions: Array<Position>;
  replaced: number;
};

/** Numbers, base64 of little-endian f32 or of bytes, a list of these, or a sparse vector. */
export type Vector = Array<number> | string | Array<Array<number> | string> | SparseVector | SparseWeights;

export type VectorColumn = {
  /** Whether its metric may be changed later. It then keeps vectors exactly as given. */
  any_metric?: boolean | null | undefined;
  /** With `embed` it may be left out: the model is then asked. */
  dimension?: number | null | undefined;
  /** Default: `f32`. */
  element?: "f32" | "f16" | "bf16" | "i8" | "u8" | "binary" | undefined;
  /** The model that makes its vectors, or `none`. Default: the one that the column has. */
  embed?: Embed | "none" | undefined;
  index?: VectorIndex | undefined;
  metric?: "l2" | "ip" | "cosine" | "hamming" | "jaccard" | undefined;
  /** Whether a row has a list of vectors, which is scored by MaxSim. It then has no index or model. */
  multi?: boolean | undefined;
  name: string;
  /** Whether a row may have no vector here. */
  nullable?: boolean | undefined;
  /** Whether its vectors are sparse. It then has no dimension, metric or index. */
  sparse?: boolean | undefined;
};

/** The index of sealed segments. By default the server chooses it. */
export type VectorIndex = {
  codes?: "auto" | "none" | "sq8" | "sq4" | "rabitq" | "inlined" | undefined;
  dimensions?: number | undefined;
  ef_construction?: number | undefined;
  engine?: "native" | "hnsw_rs" | "faiss" | undefined;
  flat_below_rows?: number | undefined;
  kind?: "AUTO" | "FLAT" | "IVF_FLAT" | "IVF_SQ8" | "IVF_PQ" | "IVF_RABITQ" | "SCANN" | "HNSW" | undefined;
  layout?: "memory" | "paged" | undefined;
  lists?: number | undefined;
  m?: number | undefined;
  memory_budget?: number | undefined;
  min_recall?: number | undefined;
  objective?: "latency" | "throughput" | "memory" | undefined;
  pq_bits?: number | undefined;
  pq_subvectors?: number | undefined;
};

export type plain_AnalyzeResponse = {
  /** The name of the text index. */
  index: string;
  words: Array<plain_Word>;
};

export type plain_ApplyCollectionResponse = {
  /** The differences from the declaration. They have been applied, unless dry_run is set. */
  changes: Array<plain_Change>;
  /** The collection did not exist (and, unless dry_run, does now). */
  created: boolean;
  /** Sealed segments that get a new index in the background. */
  segments_to_reindex: number;
};

export type plain_CalibrationPoint = {
  effort: number;
  recall: number;
};

/** One difference between the collection and the declaration. */
export type plain_Change = {
  /** For example `vectors.embedding.index.m`, or `columns.price` for an added or dropped column. */
  field: string;
  /** `none` for an added column. */
  from: string;
  /** `none` for a dropped column. */
  to: string;
};

export type plain_CodeErrors = {
  rabitq1: number;
  rabitq4: number;
  sq4: number;
  sq8: number;
};

/** A declared collection. */
export type plain_CollectionSpec = {
  columns: Array<plain_ScalarColumn>;
  /** The vector column of searches that name none. It may change at any time. Default: the first one; but if several vector columns are not nullable, searches must name theirs. */
  default_vector: string;
  /** A shard of a FAR collection stays near until its vectors have this size. Default: the server's `tiering.far_above_bytes` for a new collection, and no change for an existing one. */
  far_above_bytes?: number | undefined;
  id_type: vicinal_v1_IdType;
  /** Columns with several vectors a row. They need feature level 14. Default: none for a new collection, and no change for an existing one. */
  multi?: plain_MultiColumns | undefined;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . */
  name: string;
  /** How many more copies each shard has that answer reads and do not vote. It can be changed at any time. Default: none. */
  readers: number;
  /** How many voting copies each shard has: 1, 3, 5 or 7. It can be changed at any time. Default: as many as there are nodes, at most 3. */
  replicas: number;
  /** It needs feature level 12. Default: that of each field. */
  scaling?: plain_Scaling | undefined;
  segments?: plain_SegmentLimits | undefined;
  /** How many shards the rows are spread over, by the hash of their ids or of their shard key. 1 to 1,024. Raising it splits shards while they are in use, and needs feature level 12. It cannot be lowered. Default: 1 for a new collection, and no change for an existing one. */
  shards: number;
  /** They need feature level 11. Default: none for a new collection, and no change for an existing one. */
  sparse?: plain_SparseColumns | undefined;
  /** Indexes are added and dropped at any time. They need feature level 11. Default: none for a new collection, and no change for an existing one. */
  texts?: plain_TextIndexes | undefined;
  /** It can be changed at any time, and segments then move in the background. FAR needs a store on every node, and feature level 10. */
  tier: vicinal_v1_Tier;
  /** Can be changed at any time. Default: rows do not expire. */
  ttl?: plain_Ttl | undefined;
  /** At least one, unless there is a text index, or a column in `sparse` or `multi`. At most 256 columns of all kinds. */
  vectors: Array<plain_VectorColumn>;
};

export type plain_CollectionSummary = {
  collection_id: number;
  name: string;
  rows: number;
};

/** A value, and how many rows have it. */
export type plain_CommonValue = {
  rows: number;
  value: string;
};

export type plain_CreateCollectionResponse = {
  /** The collection's number, never used again. */
  collection_id: number;
};

export type plain_DescribeCollectionResponse = {
  /** Aliases that point here. */
  aliases: Array<string>;
  collection_id: number;
  /** Repeats the models in `spec`, for clients whose VectorColumn lacks them. */
  embeddings: Array<plain_EmbeddedColumn>;
  /** Every sealed segment has the index that it should have, and nothing waits to be sealed. */
  fully_indexed: boolean;
  /** Set if the disk of the node that answers is so full that it keeps only so many bytes of past. A larger delete, update or drop may be final. */
  history_room_bytes?: number | undefined;
  /** Repeats each IndexSpec.dimensions of `spec` that is above 0. */
  index_dimensions: Array<plain_IndexDimensions>;
  /** Bytes of the log that the collection's shards still need. */
  log_bytes: number;
  /** Repeats `spec` in the same way. It is not set if there are none. */
  multi?: plain_MultiColumns | undefined;
  /** The workload, which guides the choice of indexes along with rows and declarations. */
  queries?: plain_QueryMix | undefined;
  /** Rows that a search can find, and expired ones that are not deleted yet. */
  rows: number;
  /** Repeats `spec` in the same way. While shards split, `spec` has more than `shards` lists. */
  scaling?: plain_Scaling | undefined;
  segments: Array<plain_SegmentDescription>;
  /** In the order of their slots. A collection has at least one. */
  shards: Array<plain_ShardDescription>;
  sparse?: plain_SparseColumns | undefined;
  spec?: plain_CollectionSpec | undefined;
  /** These two repeat `spec` in the same way. They are not set if there are none. */
  texts?: plain_TextIndexes | undefined;
  /** Repeats what `spec` says about the tier, for clients whose CollectionSpec lacks these fields. */
  tiering?: plain_Tiering | undefined;
};

export type plain_DropCollectionResponse = {
  /** History.CloneCollection brings it back by this number. 0 if nothing was kept. */
  drop_id: number;
  /** What could not be kept, and why. Empty if all was, or if `history.keep_s` is 0. */
  not_kept: string;
};

/** A vector column with its model. */
export type plain_EmbeddedColumn = {
  column: string;
  embed?: plain_Embedding | undefined;
};

/** How a column of dense floats gets its vectors from texts. It needs feature level 14. A row of a write is embedded if it has no vector there: the column is left out, or the row's bit in `nulls` is set. An update that sets the text embeds it again. A null or blank text gives no vector, which only a nullable column allows. */
export type plain_Embedding = {
  /** Further columns of strings. A row's text is then its values that are not blank, joined by blank lines. An update sets all of these columns or none. It needs feature level 16. */
  also_from: Array<string>;
  /** The model's vector of a fixed text, in a short form. The server records it when rows are first embedded, and then refuses a model that gives another. A declaration cannot change it. */
  fingerprint: string;
  /** A column of strings. */
  from: string;
  /** A name under `models` in the server's configuration. Empty: the column has no model. */
  model: string;
  /** The name that the model has at its endpoint. A node whose configuration gives another one refuses to embed. Default: that of the configuration, when the column gets its model. */
  own_name: string;
  /** Put before the text of a search. It may change. Default: as for `own_name`. */
  query_prefix?: string | undefined;
  /** Put before the text of a row. Default: as for `own_name`. */
  row_prefix?: string | undefined;
};

/** The fraction of the true nearest rows that searches like this one find. It is an average over queries, not the recall of a single answer. */
export type plain_ExpectedRecall = {
  /** A lower bound of that mean, from checked searches like this one. It is the lowest bound of any segment, and 0 if one has none. In a batch, a query without a bound counts as 0. */
  at_least: number;
  grounds: vicinal_v1_RecallGrounds;
  /** The expected recall, 0 to 1. */
  mean: number;
  /** Number of queries in the measurement; 0 for EXACT, CODES and NOTHING. */
  queries: number;
};

export type plain_ExplainResponse = {
  /** With `analyze`. */
  analysis?: plain_SearchAnalysis | undefined;
  /** Not set without far segments. */
  far?: plain_FarForecast | undefined;
  /** Whether the search would be answered from the result cache. This needs a server with a cache, and `allow_cached`. */
  in_result_cache: boolean;
  /** Rows that each segment is asked for. */
  k: number;
  /** With `partial_ok`: as in SearchResponse. */
  missing_rows: Array<string>;
  /** For a search by texts. They are embedded even without `analyze`, and no other time includes that. */
  models: Array<plain_ModelWork>;
  /** The nodes that search. Empty on a server without peers. */
  nodes: Array<plain_NodePlan>;
  placement: vicinal_v1_Placement;
  /** Predicted total cost of the chosen plans. */
  predicted?: plain_PlanCost | undefined;
  /** Predicted time to evaluate the filter, in microseconds; 0 if its result is cached. */
  predicted_filter_us: number;
  /** Predicted latency from start to answer, in microseconds. It accounts for threads sharing the work, and for the delay until a pool starts it. */
  predicted_latency_us: number;
  /** The network's part of `predicted_latency_us`. */
  predicted_network_us: number;
  /** As in SearchReport. */
  recall?: plain_ExpectedRecall | undefined;
  /** Only for answers between nodes. */
  round: string;
  /** The plan for each segment, shard by shard and oldest first. */
  segments: Array<plain_SegmentPlan>;
  /** For a tree: its stages, inputs first and the top last. `segments`, `vector_column` and `predicted` are then empty, and `analysis` has only `total_us`, `hits` and `distances`. */
  stages: Array<plain_StagePlan>;
  /** Threads that share the work. */
  threads: number;
  /** The vector column. */
  vector_column: string;
};

/** What a search would read from the store if the caches were empty. */
export type plain_FarForecast = {
  bytes: number;
  requests: number;
  /** Waits for the store, one after another. */
  trips: number;
};

/** The reading of far values. They are read in pieces, from the nearest level that has them. */
export type plain_FarWork = {
  /** The cache in memory. */
  l1?: plain_LevelWork | undefined;
  /** The cache on SSD. */
  l2?: plain_LevelWork | undefined;
  /** Requests to the store. */
  requests: number;
  /** Its misses are the pieces that could not be read. Its bytes include the gaps between pieces. */
  store?: plain_LevelWork | undefined;
  /** Waits for the store, one after another. */
  trips: number;
};

/** A vector column whose index has only the first dimensions. */
export type plain_IndexDimensions = {
  column: string;
  dimensions: number;
};

/** Predictions for an index at the recall that the column declares. */
export type plain_IndexForecast = {
  build_ms: number;
  /** Candidates or lists; 0 for an exact search. */
  effort: number;
  /** In the same format as `SegmentIndex.index`. */
  index: string;
  /** The latency of a search that runs alone. */
  latency_us: number;
  /** The working set of searches in bytes: the index, plus the rows if they are compared directly. */
  memory_bytes: number;
  /** Below the target if no effort reaches it. */
  recall: number;
  /** The throughput of all cores together. */
  searches_per_s: number;
};

/** Index parameters of a vector column. Zero means default. Parameters that belong to other kinds have no effect. */
export type plain_IndexSpec = {
  /** FLAT and HNSW. Default: AUTO. */
  codes: vicinal_v1_IndexCodes;
  /** The index has only so many first dimensions, and the whole vectors decide among its candidates. It suits Matryoshka models; `min_recall` holds for any. It must be below the column's dimension, and 0 means all. Not for BINARY, other engines or TIER_FAR. An apply or a trial that does not set it keeps the column's value. */
  dimensions?: number | undefined;
  /** HNSW: candidates kept while a vertex is linked. 4 to 4096, default 128. */
  ef_construction: number;
  /** Default: NATIVE. */
  engine: vicinal_v1_IndexEngine;
  /** AUTO: segments with fewer rows stay FLAT. Default 4096. */
  flat_below_rows: number;
  kind: vicinal_v1_IndexKind;
  /** HNSW. Default: MEMORY. */
  layout: vicinal_v1_IndexLayout;
  /** IVF and SCANN: number of lists per segment, 1 to 65,536. Default: derived from the row count. */
  lists: number;
  /** HNSW: links of a vertex above the ground layer, twice as many on it. 2 to 256, default 16. With inlined codes it is rounded up to a multiple of 16. */
  m: number;
  /** AUTO: limit in bytes on the predicted working set of searches in the column's sealed segments. It covers codes and links, and the rows if the index compares them directly. Default: 60 % of the server's memory, minus the share of all other indexes. */
  memory_budget: number;
  /** The recall target of searches that set no effort. AUTO chooses the index for it. Above 0 and at most 1, default 0.95. */
  min_recall: number;
  /** Default: LATENCY. */
  objective: vicinal_v1_IndexObjective;
  /** IVF_PQ: bits per product code, 4 or 8, default 4. IVF_RABITQ: bits per dimension, 1 to 8, default 1. */
  pq_bits: number;
  /** IVF_PQ and SCANN: product codes per row, 1 to the dimension. Default: derived from the dimension. */
  pq_subvectors: number;
};

/** What a cache or the store has done. */
export type plain_LevelWork = {
  /** Bytes that it gave. */
  bytes: number;
  hits: number;
  misses: number;
  /** The time spent waiting for it, in microseconds. */
  time_us: number;
};

export type plain_ListCollectionsResponse = {
  collections: Array<plain_CollectionSummary>;
};

/** What a model did for a search. */
export type plain_ModelWork = {
  /** Those of them whose vectors were in the cache. */
  cached: number;
  /** The vector column. */
  column: string;
  /** As in Embedding. */
  model: string;
  /** Texts of the search for this column. */
  texts: number;
  /** The wait for the vectors, in microseconds. */
  us: number;
};

/** A column with a list of vectors in each row. A query is such a list too. The score is MaxSim: the sum, over the query's vectors, of the best score with one of the row's. Higher is nearer. */
export type plain_MultiColumn = {
  /** Of each vector; 1 to 32,768. */
  dimension: number;
  /** F32 or F16. Default: F32. */
  element: vicinal_v1_ElementType;
  /** INNER_PRODUCT or COSINE. */
  metric: vicinal_v1_Metric;
  /** Like the name of any column. */
  name: string;
  /** Whether rows may be null here. Default: no. */
  nullable: boolean;
};

/** All columns of a collection with several vectors a row. */
export type plain_MultiColumns = {
  columns: Array<plain_MultiColumn>;
};

/** One node's part of a search. */
export type plain_NodePlan = {
  /** The measured round trip to it, in microseconds; 0 for the node that took the request. */
  network_us: number;
  node_id: number;
  /** Predicted latency of its part without the network, in microseconds. */
  predicted_latency_us: number;
  /** The shards that it searches. */
  shards: Array<number>;
};

/** A candidate plan and its predictions. */
export type plain_PlanCandidate = {
  /** Whether this plan is the cheapest, and therefore chosen. */
  chosen: boolean;
  /** Candidates that a graph keeps, or lists that are probed; 0 where rows are compared. */
  effort: number;
  /** Whether the plan reads a far segment. CODES then reads the codes of the nearest lists and a few rows, and SURVIVORS reads the vectors of the rows that pass. */
  is_far: boolean;
  /** Not set if this plan cannot satisfy the request; `reason` says why. */
  predicted?: plain_PlanCost | undefined;
  /** The basis of the prediction, or why the plan cannot satisfy the request. */
  reason: string;
  /** Set only if `predicted` is set. */
  recall?: plain_ExpectedRecall | undefined;
  /** With `compare_rounds`, unless rows are grouped. */
  run?: plain_PlanRun | undefined;
  way: vicinal_v1_PlanWay;
};

/** The predicted cost per query of one plan for a segment. */
export type plain_PlanCost = {
  /** Time of one thread, in microseconds. */
  cpu_us: number;
  /** Thread time plus waits for file pages, in memory and on disk, in microseconds. Plans are compared by this value. */
  latency_us: number;
  /** Bytes of rows, codes and links that are read. */
  memory_bytes: number;
  /** Pages of 4 KiB read from disk, estimated from how much of the segment is not in memory. */
  pages: number;
};

/** Measurements from running one plan for a segment several times. */
export type plain_PlanRun = {
  /** The fraction of the segment's nearest rows that it found, compared with an exact plan. */
  recall: number;
  /** How often it was run. */
  rounds: number;
  /** The median, in microseconds. */
  us: number;
};

/** The searches and writes of a collection. One in 16 searches is sampled, and older activity has less weight. */
export type plain_QueryMix = {
  /** The fraction of searches that had a filter, 0 to 1. */
  filtered: number;
  /** The mean number of neighbours requested. */
  k: number;
  /** The mean recall target of the searches that had one; 0 if none had. */
  min_recall: number;
  /** Rows that were deleted or replaced. */
  rows_replaced: number;
  rows_written: number;
  searches: number;
};

/** A column of scalars. */
export type plain_ScalarColumn = {
  /** The value for rows written without this column. If unset, a nullable column is null, and any other column is required in every write. */
  default_value?: plain_Value | undefined;
  /** Whether the values go to the store with the vectors of a FAR collection. Only for strings, JSON and arrays. They can be written and returned, but no filter, order, group or row rule may name them. Fixed when the column is made. Default: no for a new column, and no change for an existing one. */
  far?: boolean | undefined;
  /** Can be changed later; segments are then re-indexed in the background. Default: AUTO. */
  index: vicinal_v1_ColumnIndex;
  /** Whether each row holds an array of values of this type. Not for JSON. Default: no. */
  is_array: boolean;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . ; not `id`. */
  name: string;
  /** Whether rows may have no value. Default: no. */
  nullable: boolean;
  type: vicinal_v1_ScalarType;
};

/** How a collection's rows are spread and copied. A field that is not set has its default in a new collection, and does not change in an existing one. */
export type plain_Scaling = {
  /** Whether a shard splits by itself when it grows too large. A smaller `shards` than the collection has then changes nothing. Default: false. */
  auto_split?: boolean | undefined;
  /** Default: QUORUM. */
  replication: vicinal_v1_Replication;
  /** The column whose value names a row's tenant and decides its shard. It holds strings or integers, without nulls or a default. A row is then named by key and id. It is fixed when the collection is made. Default: none. */
  shard_key: string;
  /** With `auto_split`: the size of a shard's live rows and their indexes from which it splits. At least 1 MiB. Default: 64 GiB. */
  split_above_bytes: number;
  /** With SYNC: a write that some voter lacks by then fails with UNAVAILABLE. Default: false. */
  sync_strict?: boolean | undefined;
  /** With SYNC: how long a write waits for the last voters. 1 to 60,000. Default: 1,000. */
  sync_wait_ms: number;
};

/** The time spent in each phase of a search, in microseconds. */
export type plain_SearchAnalysis = {
  /** Reading ids and columns of the rows found. */
  columns_us: number;
  /** Distances computed. */
  distances: number;
  /** As in SearchReport. */
  far?: plain_FarWork | undefined;
  filter_us: number;
  /** Rows of the answer. */
  hits: number;
  /** Merging the segments' results. */
  merge_us: number;
  /** Choosing a plan for every segment. */
  plan_us: number;
  /** Searching all segments. On several threads the searches overlap. */
  search_us: number;
  /** The total, including the time between phases. */
  total_us: number;
};

/** Statistics of a search. */
export type plain_SearchReport = {
  /** Distances computed over all segments and queries. */
  distances: number;
  /** Time in the engine, without the network, in microseconds. */
  engine_us: number;
  /** The reading of far values. In a cluster it is the sum over the nodes, with the trips of the node that took most. Not set without far segments, for an answer from the result cache, and for a caller with a row rule. */
  far?: plain_FarWork | undefined;
  /** Whether the answer came from the result cache. */
  from_cache: boolean;
  /** The nodes whose replicas were searched. Empty on a server without peers. */
  nodes: Array<number>;
  /** Exact count of the rows that pass the filter, or of all rows if there is no filter. */
  passing_rows: number;
  /** Expected recall of the requested rows. With groups it covers all groups together, and with a cursor all pages so far. Not set if the deadline or damage left rows out, because the recall is then unknown. With an inner radius it is set only if all rows were compared. */
  recall?: plain_ExpectedRecall | undefined;
  /** Segments searched by an exact scan. */
  scanned_segments: number;
  /** Segments looked at. */
  segments: number;
  /** How long the answering node expects a new search to wait for a thread, in microseconds. Clients use it to choose a replica. 0 on a server without peers. */
  wait_us: number;
};

/** Measurements from searching one segment. */
export type plain_SegmentAnalysis = {
  /** Vectors compared with the query. */
  distances: number;
  /** Keys estimated from codes, where that is counted. */
  estimates: number;
  /** Graph vertices whose links were followed. */
  expanded: number;
  /** Rows found. */
  found: number;
  /** Lists probed. */
  lists: number;
  /** Pages of 4 KiB that were read from the disk. */
  pages: number;
  /** The thread's name, `search-NODE-THREAD`, where NODE is the NUMA node. If several threads shared the rows, their number, as in `4 threads`. */
  thread: string;
  /** Elapsed time, in microseconds. */
  us: number;
};

export type plain_SegmentDescription = {
  /** Bytes of its files, or in memory while it grows. */
  bytes: number;
  deleted_rows: number;
  /** A hash over the ids and versions of its rows, as 16 hex digits. It is equal on all replicas. Empty for growing segments, and for shards that have never had a second replica. */
  digest: string;
  /** Bytes of its pack in the store; 0 for a near segment. They are not part of `bytes`. */
  far_bytes: number;
  indexes: Array<plain_SegmentIndex>;
  /** Rows including deleted ones. */
  rows: number;
  /** Its number within the shard. */
  segment: number;
  shard: number;
  state: vicinal_v1_SegmentState;
};

/** The index of one column in one segment; scalar columns without one are left out. */
export type plain_SegmentIndex = {
  /** The index being built, if any. */
  building: string;
  bytes: number;
  /** Measured when the index was built: recall@10 by effort. */
  calibration: Array<plain_CalibrationPoint>;
  column: string;
  /** Distinct values or array items of a scalar column; 0 if the index does not know. */
  distinct_values: number;
  /** The predictions made when a vector column's index was chosen: the chosen index, then the alternatives, best first. */
  forecasts: Array<plain_IndexForecast>;
  /** The index in use: `FLAT`, `HNSW m=16 ef_construction=128`, `IVF_PQ …`. For a scalar column: `bitmap`, `sorted`, `inverted`, `trigram` or `none`. */
  index: string;
  /** The combined curve of the replayed queries and `calibration`; empty until queries have been replayed. */
  live_calibration: Array<plain_CalibrationPoint>;
  /** User queries replayed as exact searches in idle time. Their results also guide searches with a recall target. */
  live_queries: number;
  /** Statistics of the vectors. */
  profile?: plain_VectorProfile | undefined;
  /** Progress of the build, 0 to 1. */
  progress: number;
  /** Why this index was chosen. The choice is made only when the segment is sealed or merged, or when the declaration changes. */
  reason: string;
  /** How the values of a scalar column are spread. */
  spread?: plain_ValueSpread | undefined;
};

/** A growing segment is frozen and sealed when it reaches any of these limits. Each shard has its own. Zero means default. */
export type plain_SegmentLimits = {
  /** Bytes of writes since the segment began; default 512 MiB. */
  max_bytes: number;
  /** Seconds since the segment's first row; default 600. */
  max_interval_s: number;
  /** Rows; 1 to 16,777,216, default 262,144. */
  max_rows: number;
};

/** How a search goes through one segment. */
export type plain_SegmentPlan = {
  /** Set with `analyze`, except for grouped searches, which visit segments several times. */
  analysis?: plain_SegmentAnalysis | undefined;
  /** Whether the filter's result was cached by an earlier search. */
  filter_remembered: boolean;
  /** As in SegmentIndex. */
  index: string;
  /** The JSON paths of the filter whose rows come from indexes, each after its column: `meta $.year`. */
  indexed_paths: Array<string>;
  /** Exact count of the live rows that pass the filter. */
  passing_rows: number;
  /** Rows that are not deleted. */
  rows: number;
  segment: number;
  shard: number;
  state: vicinal_v1_SegmentState;
  /** All candidate plans for the segment. */
  ways: Array<plain_PlanCandidate>;
};

/** The rows of a collection in one range of slots. The hash of an id, or of a shard key, gives one of 16,384 slots. */
export type plain_ShardDescription = {
  /** Bytes of segment and index files. */
  file_bytes: number;
  first_slot: number;
  fully_indexed: boolean;
  /** This slot belongs to it too. */
  last_slot: number;
  /** Bytes of writes that only the log holds, until they are flushed. */
  log_bytes: number;
  memory_bytes: number;
  /** The node whose replica is described; 0 on a server without peers. */
  node_id: number;
  /** Set if it could not be opened or has damaged segments. The figures then lack those rows. */
  problem: string;
  /** Counted like the rows of the collection. */
  rows: number;
  /** Segments, without empty growing ones. */
  segments: number;
  /** Its number, as in positions and segments. No other shard of the server has it. */
  shard: number;
  /** While it splits: the number of the shard that takes its upper slots. */
  splits_into: number;
};

/** A column of sparse vectors. Their score is the inner product. */
export type plain_SparseColumn = {
  /** F32, or F16 to round the values. Default: F32. */
  element: vicinal_v1_ElementType;
  /** Like the name of any column. */
  name: string;
  /** Whether rows may have no vector here. Default: no. */
  nullable: boolean;
};

/** All sparse columns of a collection. */
export type plain_SparseColumns = {
  columns: Array<plain_SparseColumn>;
};

/** How one stage of a tree is run. */
export type plain_StagePlan = {
  /** Rows that it hands up at most. */
  depth: number;
  found: number;
  /** The names of its inputs. */
  inputs: Array<string>;
  /** `nearest`, `sparse`, `text`, `recommend`, `fuse`, `formula`, `diverse`, `rerank` or `order`. */
  kind: string;
  mean_length: number;
  name: string;
  /** The time of the chosen ways, in microseconds. */
  predicted_us: number;
  /** Text: the rows that count in the statistics, and their mean length in words. */
  scope_rows: number;
  /** The segments with rows that pass. A stage with inputs has them only if the search is run. Empty for a caller with a row rule. */
  segments: Array<plain_StageSegment>;
  /** Its column, its text index, its method of fusion, or its formula. */
  target: string;
  /** If the search is run: the time of the slowest node in microseconds, and the rows handed up. */
  us: number;
  weight: number;
  /** With `why`. */
  why?: plain_StageVerdict | undefined;
  /** Text: the different words of the query. */
  words: Array<plain_WordPlan>;
};

/** How a stage goes through one segment. */
export type plain_StageSegment = {
  /** If the search is run: blocks of 128 rows in the lists of words or sparse indexes. */
  blocks_read: number;
  blocks_skipped: number;
  /** With the way `CANDIDATES`: the rows that get their exact score, and the recall that is expected. */
  candidates: number;
  passing_rows: number;
  recall?: number | undefined;
  /** Rows that are not deleted, and those that pass the stage's filters. */
  rows: number;
  segment: number;
  shard: number;
  /** The chosen way comes first. */
  ways: Array<plain_StageWay>;
};

export type plain_StageTerm = {
  name: string;
  /** Not set for null. */
  value?: number | undefined;
};

/** How a stage treats one row. */
export type plain_StageVerdict = {
  /** From 1; 0 if the stage did not hand the row up. */
  rank: number;
  /** If the rank is 0: why, as a sentence. */
  reason: string;
  /** Not set if the stage cannot score the row. */
  score?: number | undefined;
  /** What the score is made of. Formula: the scores and the columns of numbers that it reads. Diverse: `relevance`, and the greatest `similarity` to a row before it. */
  terms: Array<plain_StageTerm>;
};

export type plain_StageWay = {
  predicted_us: number;
  /** `MAXSCORE`, `ALL_LISTS`, `SURVIVORS` or `PRUNED`; for dense vectors, a PlanWay without its prefix. */
  way: string;
};

/** Words that make no hit alone, that `all_words` does not need, and that are not marked. */
export type plain_StopWords = {
  /** The language whose usual stop words these are, such as `english`. Default: none. */
  language: string;
  /** Further ones. */
  words: Array<string>;
};

/** Words or phrases that stand for each other. */
export type plain_Synonym = {
  /** They find these too, but these do not find them. */
  also: Array<string>;
  /** Each finds the others. */
  words: Array<string>;
};

/** All synonyms of a text index. */
export type plain_Synonyms = {
  entries: Array<plain_Synonym>;
};

/** A column of strings, or of arrays of strings. */
export type plain_TextColumn = {
  name: string;
  /** How often each of its words counts, 1 to 16. Default: 1. */
  weight: number;
};

/** An index of the words in some columns. Only `k1`, `b`, `stop_words` and `synonyms` can change. */
export type plain_TextIndex = {
  /** `fold` or `keep`, for accents and other marks that people leave out. Default: `fold`. */
  accents: string;
  /** BM25: how much a row's length counts, 0 to 1. Default: 0.75. */
  b?: number | undefined;
  /** 1 to 16. */
  columns: Array<plain_TextColumn>;
  /** BM25: how much the repeats of a word count. Default: 1.2. */
  k1?: number | undefined;
  /** The language whose stems are taken, such as `english`. Default: `none`, which does not stem. */
  language: string;
  /** Like the name of a column, which it may share. */
  name: string;
  /** Whether phrases can be searched. Default: yes. */
  positions?: boolean | undefined;
  /** `words`; `code`, which also cuts `camelCase` and keeps `snake_case` whole; or `products`, which finds `MT-1023` by its parts and as a whole. Default: `words`. */
  split: string;
  /** They apply to queries only, and have at most 256 KiB together. */
  stop_words?: plain_StopWords | undefined;
  /** Up to 16 signs that count as letters, such as `+#`. This, `products` and the following need feature level 16. A declaration that leaves one of these three out keeps its value. */
  symbols?: string | undefined;
  synonyms?: plain_Synonyms | undefined;
};

/** All text indexes of a collection. */
export type plain_TextIndexes = {
  /** The index of searches that name none. Default: the first. */
  default_text: string;
  /** At most 16. */
  indexes: Array<plain_TextIndex>;
};

/** The parts of a declaration that say what is far. */
export type plain_Tiering = {
  far_above_bytes: number;
  /** The names of the scalar columns with `far`. */
  far_columns: Array<string>;
  tier: vicinal_v1_Tier;
};

/** Row expiry: each row expires at the time stored in one of its columns. */
export type plain_Ttl = {
  /** The name of a timestamp column. A row expires at that time, rounded up to a whole second. From then on no search, read or write finds it, and an hour later it is deleted. A row whose time is null does not expire. */
  column: string;
};

/** One value. The column determines its type. */
export type plain_Value = {
  bool_value?: boolean | undefined;
  /** For float columns; rounded for FLOAT32. */
  double_value?: number | undefined;
  /** For integer columns and timestamps (microseconds since 1970-01-01 UTC). Also accepted for float columns. */
  int_value?: number | undefined;
  list_value?: plain_ValueList | undefined;
  /** For strings, and for JSON documents as text. */
  string_value?: string | undefined;
};

/** The items of an array. */
export type plain_ValueList = {
  /** At most 4,096, none of them a list. */
  values: Array<plain_Value>;
};

/** The distribution of a scalar column's values in a segment, including deleted rows. Values are formatted for display, and long ones are truncated. */
export type plain_ValueSpread = {
  /** The most common values, for bitmap indexes. */
  common: Array<plain_CommonValue>;
  /** Rows without a value. */
  nulls: number;
  /** Five values: the minimum, the three quartiles and the maximum. Empty for indexes that keep no order. */
  quarters: Array<string>;
};

/** A column of vectors. */
export type plain_VectorColumn = {
  /** Whether an apply may change the metric. The column then keeps vectors exactly as given, also under COSINE, where no search finds a vector of zeros. Its vectors stay near. This is fixed when the column is made. Default: no; an apply that leaves it out keeps its value. */
  any_metric?: boolean | undefined;
  /** 1 to 32,768; a multiple of 8 for BINARY. With `embed` it may be 0: the model is then asked. */
  dimension: number;
  /** Default: F32. */
  element: vicinal_v1_ElementType;
  /** Default: none; an apply that leaves it out keeps its value, and an empty one takes it away. */
  embed?: plain_Embedding | undefined;
  /** Default: AUTO. */
  index?: plain_IndexSpec | undefined;
  /** HAMMING and JACCARD go with BINARY and nothing else; COSINE with float elements. */
  metric: vicinal_v1_Metric;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . ; not `id`. */
  name: string;
  /** Whether rows may have no vector here. A search of this column does not find such rows. At most 6 vector columns of a collection. It can be turned on later, but not off. Default: no. */
  nullable: boolean;
};

/** Statistics of a segment's vectors, from a sample of at most 4,096 rows. Distances are Euclidean, between the vectors as stored. */
export type plain_VectorProfile = {
  /** 0.5 for independent dimensions, near 1 for dense clusters; 0 if unknown. */
  clustering: number;
  /** The quantization errors of codes, as fractions of the squared length around the mean. Not set for binary vectors. */
  code_errors?: plain_CodeErrors | undefined;
  /** The mean distance divided by the mean distance to the nearest row; 0 if unknown. */
  contrast: number;
  /** The root of the mean squared correlation of two dimensions. */
  correlation: number;
  /** The fraction of sampled rows that equal another sampled row. */
  duplicates: number;
  /** The number of uncorrelated dimensions that would have the same spread. */
  effective_dims: number;
  /** The exponent with which the number of rows around a row grows with distance; 0 if unknown. */
  intrinsic_dim: number;
  /** The mean length. */
  norm: number;
  sampled: number;
  /** The fraction of elements that are zero. */
  zeros: number;
};

/** A word as an index keeps it. */
export type plain_Word = {
  end: number;
  /** Its place among the words, from 0. The parts of a word may share one. */
  position: number;
  /** Its bytes in the UTF-8 of the text. `end` is the first one behind it. */
  start: number;
  word: string;
};

export type plain_WordPlan = {
  /** With `why`: how often that row has it, and what it adds to the score. */
  count: number;
  idf: number;
  /** Rows in scope that have it. */
  rows: number;
  share: number;
  /** A prefix ends in `*`. A word that may have typos ends in `~` and their number. */
  word: string;
};

export type vicinal_v1_AddColumnRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Must be nullable or have a default, because existing rows need a value. */
  column?: vicinal_v1_ScalarColumn | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** A column with several vectors a row, in place of `column`. It is always nullable. */
  multi?: vicinal_v1_MultiColumn | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  /** A sparse column, in place of `column`. It is always nullable. */
  sparse?: vicinal_v1_SparseColumn | undefined;
  /** A text index, in place of `column`. */
  text?: vicinal_v1_TextIndex | undefined;
  /** A vector column, in place of `column`. It is always nullable: the rows that are there have no vector in it until an update sets one. */
  vector?: vicinal_v1_VectorColumn | undefined;
};

export type vicinal_v1_AddColumnResponse = { [key: string]: never };

export type vicinal_v1_AggregateRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Up to 32 aggregates to compute for each group, in addition to its row count. */
  figures?: Array<vicinal_v1_Figure> | undefined;
  /** The rows to aggregate. Default: all rows. */
  filter?: vicinal_v1_Filter | undefined;
  /** Up to 8 columns to group by. Rows that are equal in all of them form one group. Default: a single group, even if there are no rows. More than 65,536 groups, or more than 16 MiB of their strings, are refused. */
  groupBy?: Array<vicinal_v1_GroupColumn> | undefined;
  /** Maximum number of groups to return; 1 to 65,536, default 100. */
  limit?: number | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  /** Which groups come first. Default: those with the most rows. */
  order?: vicinal_v1_GroupOrder | undefined;
  /** Whether the order is reversed: the fewest rows first, or descending keys. Nulls still come last, and ties by rows go to the lower keys. */
  reversed?: boolean | undefined;
};

export type vicinal_v1_AggregateResponse = {
  /** Total number of groups, including those cut off by the limit. */
  groupCount?: string | undefined;
  groups?: Array<vicinal_v1_Group> | undefined;
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range, and one line names each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  /** Rows that pass, each counted once. */
  rows?: string | undefined;
};

export type vicinal_v1_Alias = {
  alias?: string | undefined;
  collection?: string | undefined;
};

export type vicinal_v1_AnalyzeRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Default: see `TextIndexes.default_text`. */
  index?: string | undefined;
  /** At most 64 KiB. */
  text?: string | undefined;
};

export type vicinal_v1_AnalyzeResponse = {
  /** The name of the text index. */
  index?: string | undefined;
  words?: Array<vicinal_v1_Word> | undefined;
};

export type vicinal_v1_ApplyCollectionRequest = {
  /** Default: `default`. */
  database?: string | undefined;
  /** Drop columns that are missing in the declaration, with their values. Default: such a declaration is refused. */
  dropColumns?: boolean | undefined;
  /** Report the changes without applying them. */
  dryRun?: boolean | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  spec?: vicinal_v1_CollectionSpec | undefined;
};

export type vicinal_v1_ApplyCollectionResponse = {
  /** The differences from the declaration. They have been applied, unless dry_run is set. */
  changes?: Array<vicinal_v1_Change> | undefined;
  /** The collection did not exist (and, unless dry_run, does now). */
  created?: boolean | undefined;
  /** Sealed segments that get a new index in the background. */
  segmentsToReindex?: string | undefined;
};

/** One array per row: row i takes the next `lengths[i]` items. Items are never null and never arrays. */
export type vicinal_v1_ArrayValues = {
  bools?: vicinal_v1_BoolValues | undefined;
  doubles?: vicinal_v1_DoubleValues | undefined;
  floats?: vicinal_v1_FloatValues | undefined;
  ints?: vicinal_v1_IntValues | undefined;
  /** One for each row, at most 4,096; 0 for an empty array and for a null row. */
  lengths?: Array<number> | undefined;
  strings?: vicinal_v1_StringValues | undefined;
  /** Microseconds since 1970-01-01 UTC. */
  timestamps?: vicinal_v1_IntValues | undefined;
};

/** How a read chooses among the replicas of a shard. - `BALANCE_UNSPECIFIED`: See ReadOptions.balance. - `BALANCE_LEAST`: The replica with the least work waiting. - `BALANCE_ROUND_ROBIN`: Each replica in turn. - `BALANCE_HASH`: The same replica for the same collection and filter, so that its caches are used. */
export type vicinal_v1_Balance = "BALANCE_UNSPECIFIED" | "BALANCE_LEAST" | "BALANCE_ROUND_ROBIN" | "BALANCE_HASH";

export type vicinal_v1_BoolValues = {
  values?: Array<boolean> | undefined;
};

/** A fault that one node sees on its way to another. */
export type vicinal_v1_BrokenLink = {
  fromNode?: string | undefined;
  /** `entries` or `files`, if only the large messages of that lane are lost. Empty if the link is cut. */
  lane?: string | undefined;
  /** The same as a sentence. */
  text?: string | undefined;
  toNode?: string | undefined;
};

export type vicinal_v1_CacheWindow = {
  cache?: string | undefined;
  hits?: string | undefined;
  misses?: string | undefined;
};

export type vicinal_v1_CalibrationPoint = {
  effort?: number | undefined;
  recall?: number | undefined;
};

export type vicinal_v1_CancelMoveRequest = {
  shard?: string | undefined;
};

export type vicinal_v1_CancelMoveResponse = {
  /** The nodes that keep the shard's replicas. */
  nodes?: Array<string> | undefined;
};

export type vicinal_v1_CancelTrialRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_CancelTrialResponse = { [key: string]: never };

/** One difference between the collection and the declaration. */
export type vicinal_v1_Change = {
  /** For example `vectors.embedding.index.m`, or `columns.price` for an added or dropped column. */
  field?: string | undefined;
  /** `none` for an added column. */
  from?: string | undefined;
  /** `none` for a dropped column. */
  to?: string | undefined;
};

export type vicinal_v1_ChangePasswordRequest = {
  /** A caller who is signed in by a cookie must give it. It is checked whenever it is given. */
  oldPassword?: string | undefined;
  password?: string | undefined;
};

export type vicinal_v1_ChangePasswordResponse = { [key: string]: never };

/** It takes at most one of `cursor`, `since_us` and `ago_us`. With none, the feed begins now. */
export type vicinal_v1_ChangesRequest = {
  /** The same, as a time before now by the server's clock. */
  agoUs?: string | undefined;
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: all. A shard key always comes. */
  columns?: Array<string> | undefined;
  /** From the page before, an export or a snapshot. Every node takes it, also after a split. */
  cursor?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Only rows that pass. A row that stops passing comes as deleted. It cannot test words. */
  filter?: vicinal_v1_Filter | undefined;
  /** With a shard key: only the rows of this tenant. */
  key?: vicinal_v1_Value | undefined;
  /** Begin after this moment. */
  sinceUs?: string | undefined;
  /** If nothing has changed, wait so long for a change. At most 60,000. */
  waitMs?: number | undefined;
};

/** It stays below 4 MiB unless a single row is larger, and may end inside a write. */
export type vicinal_v1_ChangesResponse = {
  /** The names of the columns that were added since the cursor. Rows that were there have their defaults, even if an older column of that name was dropped in between. */
  addedColumns?: Array<string> | undefined;
  /** The changes of one id come in order. There is no order between shards. */
  changes?: Array<vicinal_v1_RowChange> | undefined;
  /** Where the next page begins. */
  cursor?: string | undefined;
  /** The declaration that the rows have, as the first message of an export gives it. It comes on the first page of a feed without a cursor, and whenever the columns have changed since the cursor. */
  declaration?: vicinal_v1_ExportResponse | undefined;
  /** The erasures since the cursor. They come on a page that has caught up, after the deletes of their rows. */
  erasures?: Array<vicinal_v1_Erasure> | undefined;
  /** Whether the cursor is behind every write that was acknowledged before this call. */
  isCaughtUp?: boolean | undefined;
  /** It changes with the answer of `Standby.GetNotes`. 0 if there never were any. */
  notesVersion?: string | undefined;
  /** The server's time when it began to read this page. */
  timeUs?: string | undefined;
};

/** Claims that an update replaces as a whole. */
export type vicinal_v1_ClaimMap = {
  values?: { [key: string]: vicinal_v1_FilterValue } | undefined;
};

export type vicinal_v1_ClaimStoreRequest = { [key: string]: never };

export type vicinal_v1_ClaimStoreResponse = {
  /** The number of this claim, as in the store's `owner/NUMBER`. */
  ownerNumber?: string | undefined;
};

export type vicinal_v1_CloneCollectionRequest = {
  /** The moment as a time before now by the server's clock, in place of `at_us`. */
  agoUs?: string | undefined;
  /** The moment. Default: now, or the time of the drop. */
  atUs?: string | undefined;
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Copy this drop of that name. */
  dropId?: string | undefined;
  /** Copy the latest drop of that name. A dropped collection gets those of its aliases that are free. */
  dropped?: boolean | undefined;
  /** The name of the copy, in the same database. Default for a drop: the name that it had. */
  into?: string | undefined;
};

export type vicinal_v1_CloneCollectionResponse = {
  /** The aliases that came back. */
  aliases?: Array<string> | undefined;
  /** The name of the copy. */
  collection?: string | undefined;
  /** The copy has the writes up to these positions of the original. */
  positions?: Array<vicinal_v1_Position> | undefined;
  rows?: string | undefined;
  /** How the copy differs from what one might expect. That of a moment has no `ttl`. */
  warnings?: Array<string> | undefined;
};

/** One server of a cluster. */
export type vicinal_v1_ClusterNode = {
  /** The CPU time of these builds, in milliseconds. */
  buildCpuMs?: string | undefined;
  /** The address for clients. Empty if it has no peer port. */
  clientAddress?: string | undefined;
  /** Bytes of its replicas' files. */
  diskBytes?: string | undefined;
  /** Whether its clock is far from those of the other nodes. */
  hasWrongClock?: boolean | undefined;
  /** Indexes that it has built since it started. */
  indexBuilds?: string | undefined;
  /** Indexes that it has fetched from other nodes since it started. */
  indexesFetched?: string | undefined;
  /** Whether it lacks the disk space or the memory for more rows. */
  isShortOfRoom?: boolean | undefined;
  /** How many of them lead. */
  leads?: number | undefined;
  /** Its number within the cluster. */
  nodeId?: string | undefined;
  /** The address for other nodes. Empty if it has no peer port. */
  peerAddress?: string | undefined;
  /** The highest feature level that this release has. */
  programLevel?: number | undefined;
  /** How many replicas it holds. */
  replicas?: number | undefined;
  /** Milliseconds since the answering node last heard from it. */
  silentMs?: string | undefined;
  state?: vicinal_v1_NodeState | undefined;
  /** The later node that has taken the peer address of this silent one; 0 if none has. Its replicas are then replaced at once. */
  successor?: string | undefined;
  /** The release that it runs, as `MAJOR.MINOR.PATCH`. */
  version?: string | undefined;
  /** Replicas of a shard are put into different zones where possible. */
  zone?: string | undefined;
};

export type vicinal_v1_CodeErrors = {
  rabitq1?: number | undefined;
  rabitq4?: number | undefined;
  sq4?: number | undefined;
  sq8?: number | undefined;
};

/** What a codec has compressed. */
export type vicinal_v1_CodecWork = {
  inBytes?: string | undefined;
  outBytes?: string | undefined;
  timeUs?: string | undefined;
};

/** The past of one collection. */
export type vicinal_v1_CollectionHistory = {
  /** The size of its past on the disk, for one replica of each shard. */
  bytes?: string | undefined;
  collection?: string | undefined;
  /** The earliest moment in reach. 0 if all is in reach since the collection was created. */
  earliestUs?: string | undefined;
  /** The last 100 writes that had a filter or ended 100 rows of a shard, the latest first. */
  writes?: Array<vicinal_v1_PastWrite> | undefined;
};

/** A declared collection. */
export type vicinal_v1_CollectionSpec = {
  columns?: Array<vicinal_v1_ScalarColumn> | undefined;
  /** The vector column of searches that name none. It may change at any time. Default: the first one; but if several vector columns are not nullable, searches must name theirs. */
  defaultVector?: string | undefined;
  /** A shard of a FAR collection stays near until its vectors have this size. Default: the server's `tiering.far_above_bytes` for a new collection, and no change for an existing one. */
  farAboveBytes?: string | undefined;
  idType?: vicinal_v1_IdType | undefined;
  /** Columns with several vectors a row. They need feature level 14. Default: none for a new collection, and no change for an existing one. */
  multi?: vicinal_v1_MultiColumns | undefined;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . */
  name?: string | undefined;
  /** How many more copies each shard has that answer reads and do not vote. It can be changed at any time. Default: none. */
  readers?: number | undefined;
  /** How many voting copies each shard has: 1, 3, 5 or 7. It can be changed at any time. Default: as many as there are nodes, at most 3. */
  replicas?: number | undefined;
  /** It needs feature level 12. Default: that of each field. */
  scaling?: vicinal_v1_Scaling | undefined;
  segments?: vicinal_v1_SegmentLimits | undefined;
  /** How many shards the rows are spread over, by the hash of their ids or of their shard key. 1 to 1,024. Raising it splits shards while they are in use, and needs feature level 12. It cannot be lowered. Default: 1 for a new collection, and no change for an existing one. */
  shards?: number | undefined;
  /** They need feature level 11. Default: none for a new collection, and no change for an existing one. */
  sparse?: vicinal_v1_SparseColumns | undefined;
  /** Indexes are added and dropped at any time. They need feature level 11. Default: none for a new collection, and no change for an existing one. */
  texts?: vicinal_v1_TextIndexes | undefined;
  /** It can be changed at any time, and segments then move in the background. FAR needs a store on every node, and feature level 10. */
  tier?: vicinal_v1_Tier | undefined;
  /** Can be changed at any time. Default: rows do not expire. */
  ttl?: vicinal_v1_Ttl | undefined;
  /** At least one, unless there is a text index, or a column in `sparse` or `multi`. At most 256 columns of all kinds. */
  vectors?: Array<vicinal_v1_VectorColumn> | undefined;
};

export type vicinal_v1_CollectionStats = {
  collection?: string | undefined;
  database?: string | undefined;
  /** Bytes of its segments' packs in the store. They are not part of `file_bytes`. */
  farBytes?: string | undefined;
  /** Bytes of segment and index files. */
  fileBytes?: string | undefined;
  frozenSegments?: string | undefined;
  growingSegments?: string | undefined;
  indexedSegments?: string | undefined;
  /** Bytes of writes that only the log holds, until they are flushed. */
  logBytes?: string | undefined;
  /** Bytes of memory: growing segments, id maps, tombstones, index builds and copies of indexes. */
  memoryBytes?: string | undefined;
  rows?: string | undefined;
  sealedSegments?: string | undefined;
  /** The shards, in the order of their slots. The other fields are totals over them. */
  shards?: Array<vicinal_v1_ShardDescription> | undefined;
  space?: vicinal_v1_Space | undefined;
};

export type vicinal_v1_CollectionSummary = {
  collectionId?: number | undefined;
  name?: string | undefined;
  rows?: string | undefined;
};

/** The index of a scalar column in sealed segments. Filters use it instead of reading the column. - `COLUMN_INDEX_UNSPECIFIED`: Same as AUTO. - `COLUMN_INDEX_AUTO`: Chosen from the column's type and the segment's values: BITMAP, SORTED, INVERTED or none. - `COLUMN_INDEX_NONE`: No index: filters read the column. - `COLUMN_INDEX_BITMAP`: Maps each value to its rows. Suits few distinct values. Not for arrays or JSON. - `COLUMN_INDEX_SORTED`: The rows sorted by value. Suits many distinct values. Not for arrays or JSON. - `COLUMN_INDEX_INVERTED`: Maps each array item to its rows. - `COLUMN_INDEX_TRIGRAM`: Maps each sequence of three bytes in strings to its rows. Suits `like` with a leading `%`. */
export type vicinal_v1_ColumnIndex = "COLUMN_INDEX_UNSPECIFIED" | "COLUMN_INDEX_AUTO" | "COLUMN_INDEX_NONE" | "COLUMN_INDEX_BITMAP" | "COLUMN_INDEX_SORTED" | "COLUMN_INDEX_INVERTED" | "COLUMN_INDEX_TRIGRAM";

/** Values of one scalar column, or vectors of one vector column, in row order. */
export type vicinal_v1_ColumnValues = {
  arrays?: vicinal_v1_ArrayValues | undefined;
  bools?: vicinal_v1_BoolValues | undefined;
  doubles?: vicinal_v1_DoubleValues | undefined;
  /** For FLOAT32 columns. */
  floats?: vicinal_v1_FloatValues | undefined;
  ints?: vicinal_v1_IntValues | undefined;
  /** JSON documents as text; at most 4 MiB and 64 levels each. */
  json?: vicinal_v1_StringValues | undefined;
  /** The column's name. */
  name?: string | undefined;
  /** Bit i (lowest bit of byte 0 first) set: row i is null and its value above is ignored (but must be there). Empty: no row is null. Nullable columns only. The same holds for vectors. In answers, a null vector is all zeros. */
  nulls?: string | undefined;
  strings?: vicinal_v1_StringValues | undefined;
  /** Microseconds since 1970-01-01 UTC. */
  timestamps?: vicinal_v1_IntValues | undefined;
  vectors?: vicinal_v1_Vectors | undefined;
};

/** A value, and how many rows have it. */
export type vicinal_v1_CommonValue = {
  rows?: string | undefined;
  value?: string | undefined;
};

/** How fresh a read must be. On a single node every level behaves like the strongest. In a cluster, a read fails with UNAVAILABLE if no replica gets fresh enough within a few seconds. - `CONSISTENCY_UNSPECIFIED`: Same as STRONG. - `CONSISTENCY_STRONG`: Sees everything acknowledged before the read began. - `CONSISTENCY_SESSION`: Sees at least everything up to the positions in ReadOptions.session. - `CONSISTENCY_BOUNDED`: Sees everything acknowledged more than `cluster.bounded_ms` before the read began. - `CONSISTENCY_EVENTUAL`: Whatever the answering replica has. */
export type vicinal_v1_Consistency = "CONSISTENCY_UNSPECIFIED" | "CONSISTENCY_STRONG" | "CONSISTENCY_SESSION" | "CONSISTENCY_BOUNDED" | "CONSISTENCY_EVENTUAL";

/** How safe a write was when it was acknowledged. Over several shards it tells of the one with the fewest copies. */
export type vicinal_v1_Copies = {
  /** With ASYNC: the write is not applied yet in some shard. The counts and lists of rows in the response then leave that shard out. */
  pending?: boolean | undefined;
  /** The voters that are known to have the write on their disks. */
  synced?: number | undefined;
  /** The voters of the shard. 1 on a server without peers. */
  voters?: number | undefined;
};

export type vicinal_v1_CountRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Default: all rows are counted. */
  filter?: vicinal_v1_Filter | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
};

export type vicinal_v1_CountResponse = {
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range, and one line names each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  rows?: string | undefined;
};

export type vicinal_v1_CountTokensRequest = {
  /** The name of a collection that may use the model. It need not exist. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** A model that embeds and has `tokens_max`. */
  model?: string | undefined;
  /** At most 16,384. No prefix is added. */
  texts?: Array<string> | undefined;
};

export type vicinal_v1_CountTokensResponse = {
  /** One for each text, with the marks that the model adds. A text that the model would cut counts as `tokens_max` + 1. */
  counts?: Array<number> | undefined;
};

export type vicinal_v1_CreateCollectionRequest = {
  /** Default: `default`, which exists from the start. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  spec?: vicinal_v1_CollectionSpec | undefined;
};

export type vicinal_v1_CreateCollectionResponse = {
  /** The collection's number, never used again. */
  collectionId?: number | undefined;
};

export type vicinal_v1_CreateDatabaseRequest = {
  /** Follows the rules for collection names. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_CreateDatabaseResponse = { [key: string]: never };

export type vicinal_v1_CreateKeyRequest = {
  claims?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  /** Seconds until the key expires. 0: never. */
  lifetimeS?: string | undefined;
  limits?: vicinal_v1_KeyLimits | undefined;
  name?: string | undefined;
  roles?: Array<string> | undefined;
};

export type vicinal_v1_CreateKeyResponse = {
  /** The whole key, as clients send it. */
  secret?: string | undefined;
  /** As in CreateUserResponse. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_CreateSnapshotRequest = {
  /** Names or aliases; empty for all collections of the database. Each shard is captured at one moment between the call and the first bytes written. That moment differs between shards. */
  collections?: Array<string> | undefined;
  /** Default: `default`. `*` stands for all databases that the caller may manage, and takes no `collections`. */
  database?: string | undefined;
  /** Free text to identify the snapshot; at most 1,024 bytes. */
  label?: string | undefined;
  store?: string | undefined;
};

export type vicinal_v1_CreateSnapshotResponse = {
  progress?: vicinal_v1_SnapshotProgress | undefined;
  /** Set in the last response. */
  snapshot?: vicinal_v1_Snapshot | undefined;
};

/** A new user needs a password, a certificate name, or both. */
export type vicinal_v1_CreateUserRequest = {
  certificateNames?: Array<string> | undefined;
  claims?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  name?: string | undefined;
  password?: string | undefined;
  roles?: Array<string> | undefined;
};

export type vicinal_v1_CreateUserResponse = {
  /** Likely mistakes, such as a claim that no row rule uses. The change was made all the same. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_DamagedFile = {
  collection?: string | undefined;
  database?: string | undefined;
  /** The file in the store. */
  key?: string | undefined;
  /** The file's name within the collection. */
  name?: string | undefined;
  reason?: string | undefined;
};

/** A pack that is damaged, missing, archived or silent. */
export type vicinal_v1_DamagedPack = {
  collection?: string | undefined;
  database?: string | undefined;
  /** The ids of the first of them, as texts. Delete or replace these and verify again to get the next. */
  lostIds?: Array<string> | undefined;
  /** With a shard key: the tenant of each of these ids. */
  lostKeys?: Array<string> | undefined;
  /** The rows that cannot be read whole. Not set if no node tells. With 0 only codes are damaged. */
  lostRows?: string | undefined;
  /** Its name in the store. */
  object?: string | undefined;
  reason?: string | undefined;
};

export type vicinal_v1_DatabaseSummary = {
  /** How many of its collections the caller may read. */
  collections?: number | undefined;
  /** A database that is made again gets another number. */
  databaseId?: number | undefined;
  name?: string | undefined;
  /** It changes with the answer of `Standby.GetNotes`. 0 if there never were any. */
  notesVersion?: string | undefined;
};

export type vicinal_v1_DeleteRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Deletes all rows that pass when the write is applied. In each shard, a search sees all of them or none. `now()` is the time of the write, and stays the same for retries. */
  filter?: vicinal_v1_Filter | undefined;
  /** 1 to 65,536 ids, or none to select by `filter`. */
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key: the tenant of the ids. It is required unless the caller's row rule fixes it. */
  key?: vicinal_v1_Value | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  /** One for each id, as in UpsertRequest. */
  versions?: Array<string> | undefined;
};

export type vicinal_v1_DeleteResponse = {
  copies?: vicinal_v1_Copies | undefined;
  /** Rows that existed and were deleted. */
  deleted?: string | undefined;
  /** With `versions`: zero-based indexes of the ids that have not that version. */
  leftOut?: Array<number> | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
};

export type vicinal_v1_DeleteSnapshotRequest = {
  snapshot?: string | undefined;
  store?: string | undefined;
};

export type vicinal_v1_DeleteSnapshotResponse = {
  removedBytes?: string | undefined;
  /** Files that no other snapshot needs. */
  removedFiles?: string | undefined;
};

/** Rows that were deleted, have expired, or do not pass the filter. The reader may never have had them. */
export type vicinal_v1_DeletedRows = {
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key: the tenant of each row, in the order of the ids. */
  keys?: vicinal_v1_ColumnValues | undefined;
};

export type vicinal_v1_DemoteRequest = {
  /** Default: all databases. */
  database?: string | undefined;
  /** The last step before that one is promoted. It is ABORTED unless the demotion with this token still stands. */
  handsOver?: boolean | undefined;
  /** In a switch-over: the id of the cluster that takes over. It is ABORTED on a standby that has another, or none. */
  successorId?: string | undefined;
  /** A random number, for a Promote that takes only this demotion back. */
  token?: string | undefined;
};

export type vicinal_v1_DemoteResponse = {
  role?: vicinal_v1_StandbyRole | undefined;
  /** Why a write of a client may still be on its way. Empty if none is. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_DescribeCollectionRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Describe only the replicas on the node that answers, for example to compare digests. Default: one replica of every shard. */
  local?: boolean | undefined;
};

export type vicinal_v1_DescribeCollectionResponse = {
  /** Aliases that point here. */
  aliases?: Array<string> | undefined;
  collectionId?: number | undefined;
  /** Repeats the models in `spec`, for clients whose VectorColumn lacks them. */
  embeddings?: Array<vicinal_v1_EmbeddedColumn> | undefined;
  /** Every sealed segment has the index that it should have, and nothing waits to be sealed. */
  fullyIndexed?: boolean | undefined;
  /** Set if the disk of the node that answers is so full that it keeps only so many bytes of past. A larger delete, update or drop may be final. */
  historyRoomBytes?: string | undefined;
  /** Repeats each IndexSpec.dimensions of `spec` that is above 0. */
  indexDimensions?: Array<vicinal_v1_IndexDimensions> | undefined;
  /** Bytes of the log that the collection's shards still need. */
  logBytes?: string | undefined;
  /** Repeats `spec` in the same way. It is not set if there are none. */
  multi?: vicinal_v1_MultiColumns | undefined;
  /** The workload, which guides the choice of indexes along with rows and declarations. */
  queries?: vicinal_v1_QueryMix | undefined;
  /** Rows that a search can find, and expired ones that are not deleted yet. */
  rows?: string | undefined;
  /** Repeats `spec` in the same way. While shards split, `spec` has more than `shards` lists. */
  scaling?: vicinal_v1_Scaling | undefined;
  segments?: Array<vicinal_v1_SegmentDescription> | undefined;
  /** In the order of their slots. A collection has at least one. */
  shards?: Array<vicinal_v1_ShardDescription> | undefined;
  sparse?: vicinal_v1_SparseColumns | undefined;
  spec?: vicinal_v1_CollectionSpec | undefined;
  /** These two repeat `spec` in the same way. They are not set if there are none. */
  texts?: vicinal_v1_TextIndexes | undefined;
  /** Repeats what `spec` says about the tier, for clients whose CollectionSpec lacks these fields. */
  tiering?: vicinal_v1_Tiering | undefined;
};

export type vicinal_v1_DescribeHistoryRequest = {
  /** Name or alias, also of a dropped collection. Default: all that the caller may manage. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_DescribeHistoryResponse = {
  /** By name. */
  collections?: Array<vicinal_v1_CollectionHistory> | undefined;
  /** The latest first. */
  drops?: Array<vicinal_v1_KeptDrop> | undefined;
  /** The setting `history.keep_s` of the node that answers. */
  keepS?: string | undefined;
  /** What is missing from this answer, such as the drops of a node that is away. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_DescribeStandbyRequest = { [key: string]: never };

export type vicinal_v1_DescribeStandbyResponse = {
  /** For an admin: a number that changes with the users, keys and roles. */
  accessVersion?: string | undefined;
  /** The last collections that were dropped and erased. A sync erases their copies. */
  erasedCollections?: Array<vicinal_v1_ErasedCollection> | undefined;
  /** Whether the feature level in force has roles. */
  isSupported?: boolean | undefined;
  /** Dropped collections in which rows were erased before. Their feeds can no longer tell of that. */
  lastErasures?: Array<vicinal_v1_LastErasure> | undefined;
  /** One for each collection that the caller may read. A sync passes them on to the standby. */
  lineages?: Array<vicinal_v1_Lineage> | undefined;
  /** Empty if the server never was a standby. */
  roles?: Array<vicinal_v1_StandbyRole> | undefined;
};

export type vicinal_v1_DescribeTableSyncRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_DescribeTableSyncResponse = {
  /** Whether the feature level in force can store it. */
  isSupported?: boolean | undefined;
  /** The reports that are stored so far. */
  reports?: string | undefined;
  /** The columns that row rules read. A null in one may show a row to others. */
  ruledColumns?: Array<string> | undefined;
  /** As the owner has last reported it. Empty if the collection never had one. */
  state?: string | undefined;
};

/** Which values come first. - `DIRECTION_ASCENDING`: Smallest first. - `DIRECTION_DESCENDING`: Largest first. */
export type vicinal_v1_Direction = "DIRECTION_UNSPECIFIED" | "DIRECTION_ASCENDING" | "DIRECTION_DESCENDING";

/** Orders the rows of its input so that each is relevant and unlike those before it (MMR). A row's score is (1 - diversity) * relevance - diversity * its greatest cosine to those rows, and that of the first is 1. Relevance is the input's score, stretched to 0..1. The input's depth is at most 1,024. */
export type vicinal_v1_Diverse = {
  /** A column with one dense vector a row. Default: see `CollectionSpec.default_vector`. */
  column?: string | undefined;
  /** From 0, the input's order, to 1. Default: 0.5. */
  diversity?: number | undefined;
};

/** Finite numbers only. */
export type vicinal_v1_DoubleValues = {
  values?: Array<number> | undefined;
};

export type vicinal_v1_DrainRequest = {
  nodeId?: string | undefined;
  /** Let the node hold replicas again. */
  undo?: boolean | undefined;
};

export type vicinal_v1_DrainResponse = {
  /** The drops that would be lost with the node, each with the command that brings it back. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_DropAliasRequest = {
  alias?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_DropAliasResponse = { [key: string]: never };

export type vicinal_v1_DropCollectionRequest = {
  /** The collection's name. Aliases are refused here. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_DropCollectionResponse = {
  /** History.CloneCollection brings it back by this number. 0 if nothing was kept. */
  dropId?: string | undefined;
  /** What could not be kept, and why. Empty if all was, or if `history.keep_s` is 0. */
  notKept?: string | undefined;
};

export type vicinal_v1_DropColumnRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** The column's name. The last vector column and the ttl column cannot be dropped. */
  column?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  /** The name of a text index, in place of `column`. Its columns stay. */
  text?: string | undefined;
};

export type vicinal_v1_DropColumnResponse = {
  /** History.CloneCollection brings it back by this number. 0 if nothing was kept. */
  dropId?: string | undefined;
  /** What could not be kept, and why. Empty if all was, or if `history.keep_s` is 0. */
  notKept?: string | undefined;
};

export type vicinal_v1_DropDatabaseRequest = {
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_DropDatabaseResponse = { [key: string]: never };

export type vicinal_v1_DropKeyRequest = {
  name?: string | undefined;
};

export type vicinal_v1_DropKeyResponse = { [key: string]: never };

export type vicinal_v1_DropRoleRequest = {
  name?: string | undefined;
};

export type vicinal_v1_DropRoleResponse = { [key: string]: never };

export type vicinal_v1_DropTenantRequest = {
  /** Name or alias of a collection with a shard key. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** A key without rows is no error. */
  key?: vicinal_v1_Value | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_DropTenantResponse = {
  copies?: vicinal_v1_Copies | undefined;
  /** Rows that were deleted. */
  deleted?: string | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
};

export type vicinal_v1_DropUserRequest = {
  name?: string | undefined;
};

export type vicinal_v1_DropUserResponse = { [key: string]: never };

/** The type of a vector's elements. - `ELEMENT_TYPE_UNSPECIFIED`: Means F32 in a schema, and the column's own type with packed vectors. - `ELEMENT_TYPE_F32`: 32-bit float, little-endian, 4 bytes an element. - `ELEMENT_TYPE_F16`: IEEE half float, little-endian, 2 bytes an element. - `ELEMENT_TYPE_BF16`: bfloat16, little-endian, 2 bytes an element. - `ELEMENT_TYPE_I8`: Signed byte, 1 byte an element. - `ELEMENT_TYPE_U8`: Unsigned byte, 1 byte an element. - `ELEMENT_TYPE_BINARY`: One bit an element, 8 elements a byte, lowest bit first. */
export type vicinal_v1_ElementType = "ELEMENT_TYPE_UNSPECIFIED" | "ELEMENT_TYPE_F32" | "ELEMENT_TYPE_F16" | "ELEMENT_TYPE_BF16" | "ELEMENT_TYPE_I8" | "ELEMENT_TYPE_U8" | "ELEMENT_TYPE_BINARY";

export type vicinal_v1_EmbedRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** A vector column with a model. Default: the only nullable one. */
  column?: string | undefined;
  /** The previous answer's `next`; empty for the first request. */
  cursor?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Only the rows that pass. Give the same with each page. */
  filter?: vicinal_v1_Filter | undefined;
  /** Rows to look at; 1 to 16,384, default 256. */
  limit?: number | undefined;
  /** Whether a row is passed over if the model refuses its text. Default: no, the request fails and names the row. */
  skipRefused?: boolean | undefined;
  /** As in ReadOptions. */
  timeoutMs?: number | undefined;
};

export type vicinal_v1_EmbedResponse = {
  /** Rows whose text is null or blank. They stay without a vector. */
  blank?: string | undefined;
  /** Rows that were deleted or got another text meanwhile. That write has embedded it. */
  changed?: string | undefined;
  /** The vector column. */
  column?: string | undefined;
  /** Rows that got their vector. */
  embedded?: string | undefined;
  /** The cursor of the next request. Only an empty one marks the end. */
  next?: string | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
  /** With `skip_refused`: the rows whose texts the model refused. */
  refused?: Array<vicinal_v1_RefusedText> | undefined;
};

/** A vector column with its model. */
export type vicinal_v1_EmbeddedColumn = {
  column?: string | undefined;
  embed?: vicinal_v1_Embedding | undefined;
};

/** How a column of dense floats gets its vectors from texts. It needs feature level 14. A row of a write is embedded if it has no vector there: the column is left out, or the row's bit in `nulls` is set. An update that sets the text embeds it again. A null or blank text gives no vector, which only a nullable column allows. */
export type vicinal_v1_Embedding = {
  /** Further columns of strings. A row's text is then its values that are not blank, joined by blank lines. An update sets all of these columns or none. It needs feature level 16. */
  alsoFrom?: Array<string> | undefined;
  /** The model's vector of a fixed text, in a short form. The server records it when rows are first embedded, and then refuses a model that gives another. A declaration cannot change it. */
  fingerprint?: string | undefined;
  /** A column of strings. */
  from?: string | undefined;
  /** A name under `models` in the server's configuration. Empty: the column has no model. */
  model?: string | undefined;
  /** The name that the model has at its endpoint. A node whose configuration gives another one refuses to embed. Default: that of the configuration, when the column gets its model. */
  ownName?: string | undefined;
  /** Put before the text of a search. It may change. Default: as for `own_name`. */
  queryPrefix?: string | undefined;
  /** Put before the text of a row. Default: as for `own_name`. */
  rowPrefix?: string | undefined;
};

export type vicinal_v1_EndSessionsRequest = { [key: string]: never };

export type vicinal_v1_EndSessionsResponse = { [key: string]: never };

export type vicinal_v1_EraseRequest = {
  /** Name or alias, also of a dropped collection. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Erase only the dropped collections of that name, even if none is kept any more. */
  dropped?: boolean | undefined;
  /** Only the deleted and replaced versions of these rows have to go. At most 1,000. With a shard key, they need `key`. It needs feature level 18. A release without the service Standby ignores it, and erases more. */
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key: only the deleted rows of this tenant have to go. */
  key?: vicinal_v1_Value | undefined;
  /** In place of `key` and `ids`: repeats an erasure that a feed has told of. It may name 1,000 tenants and rows. */
  repeat?: vicinal_v1_Erasure | undefined;
};

export type vicinal_v1_EraseResponse = {
  /** Clones and originals that may still have them, dropped ones too, as `database/name`. */
  clones?: Array<string> | undefined;
  /** Drops that can no longer be brought back. */
  drops?: string | undefined;
  /** Objects that were removed from the store. */
  objects?: string | undefined;
  /** Segments that were written anew. */
  segments?: string | undefined;
  /** Snapshots in the server's own store that may still have the rows. */
  snapshots?: Array<string> | undefined;
  /** What these lists may lack, and why. */
  warnings?: Array<string> | undefined;
};

/** A server that has lost writes gives numbers again, so the name must fit too. */
export type vicinal_v1_ErasedCollection = {
  collectionId?: number | undefined;
  /** The low 16 bits of the XXH3 of the first 100 bytes of its name. They are too few to tell the name. */
  nameCheck?: number | undefined;
};

/** An erasure of deleted rows. It names tenants and rows only by hashes. If it names none, it may be about any. */
export type vicinal_v1_Erasure = {
  rowHashes?: Array<string> | undefined;
  tenantHashes?: Array<string> | undefined;
  timeUs?: string | undefined;
};

/** Rows and vectors. The rows need not pass any filter of the search. */
export type vicinal_v1_Examples = {
  ids?: vicinal_v1_Ids | undefined;
  vectors?: vicinal_v1_Vectors | undefined;
};

/** The fraction of the true nearest rows that searches like this one find. It is an average over queries, not the recall of a single answer. */
export type vicinal_v1_ExpectedRecall = {
  /** A lower bound of that mean, from checked searches like this one. It is the lowest bound of any segment, and 0 if one has none. In a batch, a query without a bound counts as 0. */
  atLeast?: number | undefined;
  grounds?: vicinal_v1_RecallGrounds | undefined;
  /** The expected recall, 0 to 1. */
  mean?: number | undefined;
  /** Number of queries in the measurement; 0 for EXACT, CODES and NOTHING. */
  queries?: number | undefined;
};

export type vicinal_v1_ExplainRequest = {
  /** Run and measure the search. Its hits are not returned. */
  analyze?: boolean | undefined;
  /** If above 1, plan the search as part of a SearchBatch with this many queries, which share their scans. Cannot be combined with `analyze` or `compare_rounds`. */
  batchQueries?: number | undefined;
  /** If above 0, also run every candidate plan of every segment this many times, interleaved, including plans that were not chosen. No new round starts after one second. */
  compareRounds?: number | undefined;
  /** The search, without `cursor`. Its filter is evaluated even without `analyze`, because the plan depends on how many rows pass. */
  search?: vicinal_v1_SearchRequest | undefined;
  /** For a tree: one id. Runs the search, and says how each stage treats that row. A tree refuses `compare_rounds` and `batch_queries`. */
  why?: vicinal_v1_Ids | undefined;
};

export type vicinal_v1_ExplainResponse = {
  /** With `analyze`. */
  analysis?: vicinal_v1_SearchAnalysis | undefined;
  /** Not set without far segments. */
  far?: vicinal_v1_FarForecast | undefined;
  /** Whether the search would be answered from the result cache. This needs a server with a cache, and `allow_cached`. */
  inResultCache?: boolean | undefined;
  /** Rows that each segment is asked for. */
  k?: number | undefined;
  /** With `partial_ok`: as in SearchResponse. */
  missingRows?: Array<string> | undefined;
  /** For a search by texts. They are embedded even without `analyze`, and no other time includes that. */
  models?: Array<vicinal_v1_ModelWork> | undefined;
  /** The nodes that search. Empty on a server without peers. */
  nodes?: Array<vicinal_v1_NodePlan> | undefined;
  placement?: vicinal_v1_Placement | undefined;
  /** Predicted total cost of the chosen plans. */
  predicted?: vicinal_v1_PlanCost | undefined;
  /** Predicted time to evaluate the filter, in microseconds; 0 if its result is cached. */
  predictedFilterUs?: number | undefined;
  /** Predicted latency from start to answer, in microseconds. It accounts for threads sharing the work, and for the delay until a pool starts it. */
  predictedLatencyUs?: number | undefined;
  /** The network's part of `predicted_latency_us`. */
  predictedNetworkUs?: number | undefined;
  /** As in SearchReport. */
  recall?: vicinal_v1_ExpectedRecall | undefined;
  /** Only for answers between nodes. */
  round?: string | undefined;
  /** The plan for each segment, shard by shard and oldest first. */
  segments?: Array<vicinal_v1_SegmentPlan> | undefined;
  /** For a tree: its stages, inputs first and the top last. `segments`, `vector_column` and `predicted` are then empty, and `analysis` has only `total_us`, `hits` and `distances`. */
  stages?: Array<vicinal_v1_StagePlan> | undefined;
  /** Threads that share the work. */
  threads?: number | undefined;
  /** The vector column. */
  vectorColumn?: string | undefined;
};

export type vicinal_v1_ExportAccessRequest = { [key: string]: never };

export type vicinal_v1_ExportAccessResponse = {
  records?: Array<string> | undefined;
};

export type vicinal_v1_ExportRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Default: all rows. */
  filter?: vicinal_v1_Filter | undefined;
  /** A timeout covers the whole stream. The server's default timeout does not apply. */
  options?: vicinal_v1_ReadOptions | undefined;
};

/** The first message of an export has `spec`, `row_count`, `missing_rows` and `read_at`. The others have `rows`. */
export type vicinal_v1_ExportResponse = {
  /** The feed of changes goes on from exactly these rows with this cursor. It comes with `spec`. */
  cursor?: string | undefined;
  /** As in DescribeCollectionResponse. */
  embeddings?: Array<vicinal_v1_EmbeddedColumn> | undefined;
  indexDimensions?: Array<vicinal_v1_IndexDimensions> | undefined;
  /** With `partial_ok`: a line for each damaged segment whose rows are left out. */
  missingRows?: Array<string> | undefined;
  multi?: vicinal_v1_MultiColumns | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  /** How many rows follow. */
  rowCount?: string | undefined;
  /** Rows with all columns, in no particular order. A message stays below 4 MiB unless a single row is larger. Vectors of COSINE columns come as F32, whatever the column's element type: written again, they are stored with the same bits. */
  rows?: vicinal_v1_RowBatch | undefined;
  scaling?: vicinal_v1_Scaling | undefined;
  sparse?: vicinal_v1_SparseColumns | undefined;
  /** The collection's declaration. */
  spec?: vicinal_v1_CollectionSpec | undefined;
  texts?: vicinal_v1_TextIndexes | undefined;
  /** As in DescribeCollectionResponse. It comes with `spec`. */
  tiering?: vicinal_v1_Tiering | undefined;
};

/** A node of a filter tree, which is at most 64 levels deep. Each level is one message, so such a tree stays within the nesting limit of protobuf decoders. */
export type vicinal_v1_Expression = {
  /** A column's name, or `id` for the primary id. */
  column?: string | undefined;
  /** The operands of an operator, in the same order as in the text form. */
  operands?: Array<vicinal_v1_Expression> | undefined;
  /** The operator applied to the operands. */
  operator?: vicinal_v1_FilterOperator | undefined;
  /** The name of a parameter, without braces. */
  parameter?: string | undefined;
  /** A constant. */
  value?: vicinal_v1_FilterValue | undefined;
};

/** Counts the matches of a search by their values. Nulls are left out. */
export type vicinal_v1_Facet = {
  /** Up to 1,024 ascending numbers or timestamps. The matches are then counted in the ranges before, between and behind them, and every range is in the answer. A range includes its lower bound. */
  bounds?: Array<vicinal_v1_Value> | undefined;
  /** As in GroupColumn. It may hold floats too, and a path may go through every item of an array, as `attributes[*].value` does. */
  column?: string | undefined;
  /** What the user has chosen in this facet. It holds for the hits, the total and the other facets. This facet counts without it, so that its other values stay visible. The values that it names are in the answer even beyond the limit, and without any match. A blank one is none. */
  filter?: vicinal_v1_Filter | undefined;
  /** The most values in the answer; 1 to 65,536, default 10. */
  limit?: number | undefined;
  /** Gives the least and the greatest number or timestamp in the place of counts, as a slider needs them. It goes with no `bounds` and no `time_unit`, and needs feature level 18. */
  minMax?: boolean | undefined;
  /** Which values come first. Default: those with the most rows. */
  order?: vicinal_v1_GroupOrder | undefined;
  /** As in GroupColumn. */
  timeUnit?: vicinal_v1_TimeUnit | undefined;
};

export type vicinal_v1_FacetCounts = {
  column?: string | undefined;
  max?: vicinal_v1_Value | undefined;
  /** With `min_max`, unless no match has a number. */
  min?: vicinal_v1_Value | undefined;
  /** The different values, with those that the limit has cut off. */
  valueCount?: string | undefined;
  values?: Array<vicinal_v1_FacetValue> | undefined;
};

/** A value or a range, and the matches that have it. */
export type vicinal_v1_FacetValue = {
  /** The bounds of a range. An open end is not set. */
  lower?: vicinal_v1_Value | undefined;
  rows?: string | undefined;
  upper?: vicinal_v1_Value | undefined;
  /** Not set for a range. */
  value?: vicinal_v1_Value | undefined;
};

/** What a search would read from the store if the caches were empty. */
export type vicinal_v1_FarForecast = {
  bytes?: string | undefined;
  requests?: string | undefined;
  /** Waits for the store, one after another. */
  trips?: string | undefined;
};

/** The reading of far values. They are read in pieces, from the nearest level that has them. */
export type vicinal_v1_FarWork = {
  /** The cache in memory. */
  l1?: vicinal_v1_LevelWork | undefined;
  /** The cache on SSD. */
  l2?: vicinal_v1_LevelWork | undefined;
  /** Requests to the store. */
  requests?: string | undefined;
  /** Its misses are the pieces that could not be read. Its bytes include the gaps between pieces. */
  store?: vicinal_v1_LevelWork | undefined;
  /** Waits for the store, one after another. */
  trips?: string | undefined;
};

/** Decides which forms of data may be written. A release has a higher level than the one before if it can write something that the earlier one cannot read. */
export type vicinal_v1_FeatureLevel = {
  /** The highest level that may be written. */
  inForce?: number | undefined;
  /** Whether it stays until Upgrade. Otherwise it is the level of the running program. */
  isHeld?: boolean | undefined;
};

/** An aggregate of a column's values. Nulls are ignored. */
export type vicinal_v1_Figure = {
  column?: string | undefined;
  function?: vicinal_v1_Function | undefined;
};

/** A condition, given as text or as a syntax tree. */
export type vicinal_v1_Filter = {
  /** Exactly one value for each `{name}` in the filter. Values are never parsed as filter text, so pass untrusted input here. */
  parameters?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  /** In the filter language, at most 256 KiB: `price < {max} and category in ["a", "b"]`. */
  text?: string | undefined;
  /** The syntax tree. Error positions refer to its printed form. */
  tree?: vicinal_v1_Expression | undefined;
};

/** An operator. It takes 2 operands unless stated otherwise. - `FILTER_OPERATOR_UNSPECIFIED`: Refused: an operator must be chosen. - `FILTER_OPERATOR_OR`: `a or b or …`: 2 or more operands. - `FILTER_OPERATOR_AND`: `a and b and …`: 2 or more operands. - `FILTER_OPERATOR_NOT`: `not a`: 1 operand. - `FILTER_OPERATOR_EQUAL`: `a = b`. - `FILTER_OPERATOR_NOT_EQUAL`: `a != b`. - `FILTER_OPERATOR_LESS`: `a < b`. - `FILTER_OPERATOR_LESS_OR_EQUAL`: `a <= b`. - `FILTER_OPERATOR_GREATER`: `a > b`. - `FILTER_OPERATOR_GREATER_OR_EQUAL`: `a >= b`. - `FILTER_OPERATOR_IN`: `a in [b, …]`: the second operand is a LIST or a list parameter. - `FILTER_OPERATOR_BETWEEN`: `a between b and c`, both bounds included: 3 operands. - `FILTER_OPERATOR_LIKE`: `a like 'pattern'`. An optional third operand is the escape character. - `FILTER_OPERATOR_MATCHES`: `a matches 'regular expression'`. The match may be anywhere in the string. - `FILTER_OPERATOR_IS_NULL`: `a is null`: 1 operand. - `FILTER_OPERATOR_CONTAINS`: `contains(array, a)`. - `FILTER_OPERATOR_CONTAINS_ANY`: `contains_any(array, [a, …])`. - `FILTER_OPERATOR_CONTAINS_ALL`: `contains_all(array, [a, …])`. - `FILTER_OPERATOR_ADD`: `a + b`. - `FILTER_OPERATOR_SUBTRACT`: `a - b`. - `FILTER_OPERATOR_MULTIPLY`: `a * b`. - `FILTER_OPERATOR_DIVIDE`: `a / b`. Integer division rounds toward zero. - `FILTER_OPERATOR_REMAINDER`: `a % b`, with the sign of a. - `FILTER_OPERATOR_NEGATE`: `-a`: 1 operand. - `FILTER_OPERATOR_LIST`: `[a, …]`: any number of constants. - `FILTER_OPERATOR_NOW`: `now()`, the time of the command: no operands. - `FILTER_OPERATOR_LENGTH`: `length(a)`: 1 operand. - `FILTER_OPERATOR_DATE_TRUNC`: `date_trunc('day', a)`. - `FILTER_OPERATOR_JSON_GET`: `json_get(column, '$.path')`. - `FILTER_OPERATOR_HAS_WORDS`: `has_words(index, 'words')`: the row has all the words. The first operand is a `column` with the name of a text index. Filters of writes refuse this operator and the next two. - `FILTER_OPERATOR_HAS_ANY_WORD`: `has_any_word(index, 'words')`. - `FILTER_OPERATOR_HAS_PHRASE`: `has_phrase(index, 'words')`. An optional third operand says how many other words may stand between them in all. - `FILTER_OPERATOR_ITEM`: `item(array, 0)`: the item at a constant place, or null. Of JSON it also takes a key. In writes and row rules, this operator and the next five need feature level 13. - `FILTER_OPERATOR_BIT_AND`: `bit_and(a, b)` of integers. - `FILTER_OPERATOR_BIT_OR`: `bit_or(a, b)`. - `FILTER_OPERATOR_BIT_XOR`: `bit_xor(a, b)`. - `FILTER_OPERATOR_SHIFT_LEFT`: `shift_left(a, bits)`. Null unless bits is 0 to 63. - `FILTER_OPERATOR_SHIFT_RIGHT`: `shift_right(a, bits)`. It keeps the sign. - `FILTER_OPERATOR_LN`: `ln(a)`, the natural logarithm: 1 operand. A function gives null where it has no finite result. In writes and row rules, this operator and the later ones need feature level 14. - `FILTER_OPERATOR_EXP`: `exp(a)`: 1 operand. - `FILTER_OPERATOR_SQRT`: `sqrt(a)`: 1 operand. - `FILTER_OPERATOR_POW`: `pow(a, b)`. - `FILTER_OPERATOR_ABS`: `abs(a)`: 1 operand. - `FILTER_OPERATOR_MIN`: `min(a, b, …)`: 2 or more operands. Nulls are left out. - `FILTER_OPERATOR_MAX`: `max(a, b, …)`: 2 or more operands. Nulls are left out. - `FILTER_OPERATOR_COALESCE`: `coalesce(a, b, …)`, the first that is not null: 2 or more operands. - `FILTER_OPERATOR_IF`: `if(condition, a, b)`: 3 operands. It is b if the condition is false or unknown. - `FILTER_OPERATOR_DECAY`: `decay(a, origin, scale)`: 3 operands. It is 1 at the origin and 0.5 a scale away. An optional fourth operand is the shape: 'exp', 'gauss' or 'linear'. - `FILTER_OPERATOR_GEO_DISTANCE`: `geo_distance(latitude, longitude, latitude, longitude)`, in metres: 4 operands. - `FILTER_OPERATOR_GEO_IN_BOX`: `geo_in_box(latitude, longitude, south, west, north, east)`: 6 operands, the last 4 constant. The box crosses the 180th meridian if west is greater than east. - `FILTER_OPERATOR_ANY_ITEM`: `any_item(array, name, condition)`: 3 operands. The second is a `column` with a name for the item. In the condition, the columns `name` and `name.key` stand for the item and its values. - `FILTER_OPERATOR_LOWER`: `lower(a)`: 1 operand. - `FILTER_OPERATOR_UPPER`: `upper(a)`: 1 operand. - `FILTER_OPERATOR_ILIKE`: `a ilike 'pattern'`: LIKE without regard to case. */
export type vicinal_v1_FilterOperator = "FILTER_OPERATOR_UNSPECIFIED" | "FILTER_OPERATOR_OR" | "FILTER_OPERATOR_AND" | "FILTER_OPERATOR_NOT" | "FILTER_OPERATOR_EQUAL" | "FILTER_OPERATOR_NOT_EQUAL" | "FILTER_OPERATOR_LESS" | "FILTER_OPERATOR_LESS_OR_EQUAL" | "FILTER_OPERATOR_GREATER" | "FILTER_OPERATOR_GREATER_OR_EQUAL" | "FILTER_OPERATOR_IN" | "FILTER_OPERATOR_BETWEEN" | "FILTER_OPERATOR_LIKE" | "FILTER_OPERATOR_MATCHES" | "FILTER_OPERATOR_IS_NULL" | "FILTER_OPERATOR_CONTAINS" | "FILTER_OPERATOR_CONTAINS_ANY" | "FILTER_OPERATOR_CONTAINS_ALL" | "FILTER_OPERATOR_ADD" | "FILTER_OPERATOR_SUBTRACT" | "FILTER_OPERATOR_MULTIPLY" | "FILTER_OPERATOR_DIVIDE" | "FILTER_OPERATOR_REMAINDER" | "FILTER_OPERATOR_NEGATE" | "FILTER_OPERATOR_LIST" | "FILTER_OPERATOR_NOW" | "FILTER_OPERATOR_LENGTH" | "FILTER_OPERATOR_DATE_TRUNC" | "FILTER_OPERATOR_JSON_GET" | "FILTER_OPERATOR_HAS_WORDS" | "FILTER_OPERATOR_HAS_ANY_WORD" | "FILTER_OPERATOR_HAS_PHRASE" | "FILTER_OPERATOR_ITEM" | "FILTER_OPERATOR_BIT_AND" | "FILTER_OPERATOR_BIT_OR" | "FILTER_OPERATOR_BIT_XOR" | "FILTER_OPERATOR_SHIFT_LEFT" | "FILTER_OPERATOR_SHIFT_RIGHT" | "FILTER_OPERATOR_LN" | "FILTER_OPERATOR_EXP" | "FILTER_OPERATOR_SQRT" | "FILTER_OPERATOR_POW" | "FILTER_OPERATOR_ABS" | "FILTER_OPERATOR_MIN" | "FILTER_OPERATOR_MAX" | "FILTER_OPERATOR_COALESCE" | "FILTER_OPERATOR_IF" | "FILTER_OPERATOR_DECAY" | "FILTER_OPERATOR_GEO_DISTANCE" | "FILTER_OPERATOR_GEO_IN_BOX" | "FILTER_OPERATOR_ANY_ITEM" | "FILTER_OPERATOR_LOWER" | "FILTER_OPERATOR_UPPER" | "FILTER_OPERATOR_ILIKE";

/** A constant. There is no null: FILTER_OPERATOR_IS_NULL tests for it. */
export type vicinal_v1_FilterValue = {
  boolValue?: boolean | undefined;
  /** Finite. */
  floatValue?: number | undefined;
  intValue?: string | undefined;
  /** Microseconds between two timestamps. */
  intervalValue?: string | undefined;
  /** At most 65,536 values, with those of inner lists. */
  listValue?: vicinal_v1_FilterValues | undefined;
  stringValue?: string | undefined;
  /** Microseconds since 1970-01-01 UTC. */
  timestampValue?: string | undefined;
};

/** Values of one list. Lists may hold lists, 16 deep. */
export type vicinal_v1_FilterValues = {
  values?: Array<vicinal_v1_FilterValue> | undefined;
};

/** Something that is wrong or slow, and what to do about it. */
export type vicinal_v1_Finding = {
  /** What to do. */
  advice?: string | undefined;
  cause?: string | undefined;
  /** A command line that does it, or that begins it. */
  command?: string | undefined;
  /** The same as numbers. A name ends in its unit. */
  figures?: { [key: string]: number } | undefined;
  /** Not set where the advice averts a failure and gains no time. */
  gain?: vicinal_v1_Gain | undefined;
  /** 0 if it is about the whole cluster. */
  nodeId?: string | undefined;
  /** 1: act now. 2: users feel it. 3: worth a look. */
  priority?: number | undefined;
  /** The name of the rule, as `filter_without_index`. */
  rule?: string | undefined;
  /** What was measured, in a sentence. */
  sign?: string | undefined;
  /** What it is about, such as a collection or a port; empty for the node. */
  subject?: string | undefined;
};

export type vicinal_v1_FindingsRequest = {
  /** The only node to ask; 0 for all. */
  nodeId?: string | undefined;
  /** The seconds of requests to judge; 0 for 60. At most 600. */
  spanS?: number | undefined;
};

export type vicinal_v1_FindingsResponse = {
  /** The share of its cores that each of them used in the span. */
  cpuShares?: Array<number> | undefined;
  /** The most urgent first. */
  findings?: Array<vicinal_v1_Finding> | undefined;
  /** The nodes that answered. */
  nodeIds?: Array<string> | undefined;
  silent?: Array<vicinal_v1_SilentNode> | undefined;
};

/** Floats; packed on the wire. Finite numbers only. */
export type vicinal_v1_FloatValues = {
  values?: Array<number> | undefined;
};

export type vicinal_v1_FlushRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Also wait until every sealed segment has its index. */
  waitIndexed?: boolean | undefined;
};

export type vicinal_v1_FlushResponse = {
  /** Sealed segments of the collection now. */
  sealedSegments?: string | undefined;
};

export type vicinal_v1_FollowRequest = {
  /** Default: all databases. */
  database?: string | undefined;
  /** Whether it will copy users, keys and roles. That needs the right admin. */
  hasAccess?: boolean | undefined;
  /** Whether it is a switch-over, which has precedence over a sync. */
  isSwitching?: boolean | undefined;
  /** The caller's process id. The server adds its address. */
  processId?: number | undefined;
  /** It counts only if the server has no such role yet. */
  progress?: vicinal_v1_StandbyProgress | undefined;
  /** Its addresses. */
  source?: string | undefined;
  /** The id of the primary's cluster. */
  sourceId?: string | undefined;
  /** A random number above 0. */
  token?: string | undefined;
  /** Whether any owner has precedence that has reported in the last 15 seconds. */
  waits?: boolean | undefined;
};

export type vicinal_v1_FollowResponse = {
  /** The reports that it has stored so far. */
  reports?: string | undefined;
  role?: vicinal_v1_StandbyRole | undefined;
};

/** Scores the rows of its inputs by a number in the language of filters. Higher is nearer. */
export type vicinal_v1_Formula = {
  /** It may read columns, `score`, which is that of the first input, and the stages below it that have a `name`. A stage that did not hand the row up gives null. Rows with a null result come last, with the lowest float as their score. */
  expression?: vicinal_v1_Filter | undefined;
};

/** An aggregate function over the values of a group. - `FUNCTION_COUNT`: The number of values, for any scalar column. - `FUNCTION_MIN`: The minimum, for numbers, timestamps and strings. - `FUNCTION_MAX`: The maximum, for numbers, timestamps and strings. - `FUNCTION_SUM`: The sum, for numbers. A sum of integers is exact, but becomes a double if it overflows 64 bits. - `FUNCTION_AVG`: The mean as a double, for numbers. */
export type vicinal_v1_Function = "FUNCTION_UNSPECIFIED" | "FUNCTION_COUNT" | "FUNCTION_MIN" | "FUNCTION_MAX" | "FUNCTION_SUM" | "FUNCTION_AVG";

/** Adds up the scores of its inputs by weight. A row that an input lacks counts 0 there. Higher is nearer. */
export type vicinal_v1_Fuse = {
  method?: vicinal_v1_FuseMethod | undefined;
  /** The constant of RRF, 0 or more. Default: 60. */
  rrfK?: number | undefined;
};

/** How the scores of an input are made comparable. Distances are negated first. - `FUSE_METHOD_UNSPECIFIED`: Same as RRF. - `FUSE_METHOD_RRF`: 1 / (rrf_k + rank), from rank 1. Equal scores share their best rank. - `FUSE_METHOD_MIN_MAX`: Stretches the input's scores to 0..1. - `FUSE_METHOD_DBSF`: Stretches their mean ± 3 standard deviations to 0..1. - `FUSE_METHOD_ARCTAN`: Maps each score to 0..1 by itself, like the weighted ranker of Milvus. */
export type vicinal_v1_FuseMethod = "FUSE_METHOD_UNSPECIFIED" | "FUSE_METHOD_RRF" | "FUSE_METHOD_MIN_MAX" | "FUSE_METHOD_DBSF" | "FUSE_METHOD_ARCTAN";

/** What the advice is predicted to bring. */
export type vicinal_v1_Gain = {
  after?: number | undefined;
  before?: number | undefined;
  /** What changes, as `mean time of a search`. */
  of?: string | undefined;
  /** `us` or `bytes`. */
  unit?: string | undefined;
};

export type vicinal_v1_GetNotesRequest = {
  /** Name or alias. Default: the notes of the database. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_GetNotesResponse = {
  /** Empty if there are none. */
  notes?: string | undefined;
};

export type vicinal_v1_GetRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Names of the columns to return. `*` means all scalar columns; `**` includes vectors. */
  columns?: Array<string> | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** 1 to 16,384 ids. */
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key: the tenant of the ids. It is required unless the caller's row rule fixes it. */
  key?: vicinal_v1_Value | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  /** Also return the version of each row. It needs feature level 15. */
  withVersions?: boolean | undefined;
};

export type vicinal_v1_GetResponse = {
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range, and one line names each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  /** The rows found, in the order asked for. */
  rows?: vicinal_v1_RowBatch | undefined;
  /** With `with_versions`: one for each row found. Every write of a row gives it a new one. Compare them only for equality. */
  versions?: Array<string> | undefined;
};

export type vicinal_v1_GetTrialRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_GetTrialResponse = {
  trial?: vicinal_v1_Trial | undefined;
};

export type vicinal_v1_GiveUpShardRequest = {
  /** Without this nothing changes, and the answer says what would be lost. */
  acceptLoss?: boolean | undefined;
  shard?: string | undefined;
};

export type vicinal_v1_GiveUpShardResponse = {
  /** The shard as it was. */
  lost?: vicinal_v1_ShardStatus | undefined;
  /** The empty shard that has its slots now; 0 without `accept_loss`. */
  newShard?: string | undefined;
};

/** A GPU. It holds the rows of the sealed segments that save the most CPU time, and searches them when it would finish sooner than the CPU. */
export type vicinal_v1_Gpu = {
  /** Bytes of device memory that rows may use. */
  budgetBytes?: string | undefined;
  /** Set after a permanent failure. The CPU searches alone until a restart. */
  isLost?: boolean | undefined;
  memoryBytes?: string | undefined;
  /** The manufacturer's name for the device. */
  name?: string | undefined;
  /** Queries that wait for it. */
  queriesWaiting?: string | undefined;
  /** Vector columns of sealed segments that it holds. */
  residentSegments?: string | undefined;
  /** The part of used_bytes that is unused space at the ends of pages. */
  roundingBytes?: string | undefined;
  /** Bytes that rows use, in whole pages. */
  usedBytes?: string | undefined;
};

export type vicinal_v1_Grant = {
  right?: vicinal_v1_Right | undefined;
  /** A filter that limits read or write to some rows, such as `tenant = {claim_tenant}`. */
  rows?: string | undefined;
  /** `*`, `DATABASE/*` or `DATABASE/COLLECTION`. */
  scope?: string | undefined;
};

export type vicinal_v1_GrantRightRequest = {
  grant?: vicinal_v1_Grant | undefined;
  /** The feed of changes then also gives the versions of rows that were replaced or deleted, as it does with the right manage. It does not go with a row rule, and needs feature level 17. */
  history?: boolean | undefined;
  role?: string | undefined;
};

export type vicinal_v1_GrantRightResponse = {
  /** The role's earlier grant of the same right and scope, if it had one. */
  replaced?: vicinal_v1_Grant | undefined;
  /** Likely mistakes, such as a rule that does not fit its collection. The grant was made all the same. */
  warnings?: Array<string> | undefined;
};

/** One group of rows. */
export type vicinal_v1_Group = {
  /** The group's keys, one for each column of `group_by`. The key of a time interval is its start. A value without a kind is null. */
  keys?: Array<vicinal_v1_Value> | undefined;
  rows?: string | undefined;
  /** One value per figure, in request order. It has no kind if all inputs were null. */
  values?: Array<vicinal_v1_Value> | undefined;
};

/** A column that rows are grouped by. */
export type vicinal_v1_GroupColumn = {
  /** A column of bools, integers, timestamps or strings, or of arrays of those types. A row with an array counts once in the group of each distinct item. An empty array is in no group, and a null array is in the null group. Or a path into JSON, as `meta.brand` or `json_get(meta, '$.brand')`. Its keys ascend as bools, numbers, strings. Objects count as null. */
  column?: string | undefined;
  /** For a timestamp column: group rows by this unit of time, in UTC. Default: each value is a group. */
  timeUnit?: vicinal_v1_TimeUnit | undefined;
};

/** The keys of some groups. A value without a kind is null. */
export type vicinal_v1_GroupKeys = {
  keys?: Array<vicinal_v1_Value> | undefined;
};

/** Which groups come first. - `GROUP_ORDER_COUNT`: Groups with the most rows first. Ties go to the lower keys. - `GROUP_ORDER_KEY`: Ascending by the first key, then by the next. Null comes last. */
export type vicinal_v1_GroupOrder = "GROUP_ORDER_UNSPECIFIED" | "GROUP_ORDER_COUNT" | "GROUP_ORDER_KEY";

/** Where the words of a search stand in one text of one hit. */
export type vicinal_v1_Highlight = {
  column?: string | undefined;
  ends?: Array<number> | undefined;
  /** The hit's place in `Hits.ids`. */
  hit?: number | undefined;
  /** The text's place in an array; 0 for a string. */
  item?: number | undefined;
  /** With `snippet_characters`: the part of the text with the most words of the search, and `…` where it is cut. The ranges are then those in the snippet. */
  snippet?: string | undefined;
  /** Ranges of UTF-8 bytes, in order. They cover whole characters, and do not overlap. */
  starts?: Array<number> | undefined;
};

/** The hits of one group. */
export type vicinal_v1_HitGroup = {
  /** The group's value in the column; not set for null. */
  key?: vicinal_v1_Value | undefined;
  /** Number of rows in the group. They follow the rows of the previous group. */
  rows?: number | undefined;
};

/** The rows found for one query, nearest first. With `group_by`, groups are ordered by their nearest row, and rows are nearest first within each group. */
export type vicinal_v1_Hits = {
  /** The columns asked for, in the order of the ids. */
  columns?: Array<vicinal_v1_ColumnValues> | undefined;
  /** Whether there are fewer than k hits or groups because a stage has reached its `depth`. */
  endedByDepth?: boolean | undefined;
  /** With `group_by`: the groups. Each covers a consecutive run of the ids. */
  groups?: Array<vicinal_v1_HitGroup> | undefined;
  /** With `highlight`: one for each text with a word of the search, in the order of the hits. */
  highlights?: Array<vicinal_v1_Highlight> | undefined;
  /** At most k, or k times group_size; fewer when the collection has fewer rows, or fewer pass the filter or are within the radius. */
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key that the request does not fix: the tenant of each row, in the order of the ids. */
  keys?: vicinal_v1_ColumnValues | undefined;
  /** With `total` or `facets`. */
  matches?: vicinal_v1_Matches | undefined;
  /** One score per row. */
  scores?: Array<number> | undefined;
  /** For a tree: each stage below the top, and the top if it has a name. Inputs come first. */
  stages?: Array<vicinal_v1_StageScores> | undefined;
};

export type vicinal_v1_HoldLevelRequest = {
  /** Default: the level in force. */
  level?: number | undefined;
};

export type vicinal_v1_HoldLevelResponse = {
  level?: vicinal_v1_FeatureLevel | undefined;
};

/** The type of the primary ids. - `ID_TYPE_UNSPECIFIED`: Same as INT64. */
export type vicinal_v1_IdType = "ID_TYPE_UNSPECIFIED" | "ID_TYPE_INT64" | "ID_TYPE_STRING";

/** Primary ids in row order. They must have the collection's id type. */
export type vicinal_v1_Ids = {
  /** For collections with int64 ids. */
  ints?: vicinal_v1_IntIds | undefined;
  /** For collections with string ids, each 1 to 512 bytes of UTF-8. */
  strings?: vicinal_v1_StringIds | undefined;
};

/** The codes that FLAT and HNSW compare before they read the full vectors. - `INDEX_CODES_UNSPECIFIED`: Same as AUTO. - `INDEX_CODES_AUTO`: Chosen to suit `objective`. - `INDEX_CODES_NONE`: No codes, only the full vectors. - `INDEX_CODES_SQ8`: 8 bits per dimension. - `INDEX_CODES_SQ4`: 4 bits per dimension. - `INDEX_CODES_RABITQ`: 1 bit per dimension. - `INDEX_CODES_INLINED`: HNSW: 1-bit codes of a vertex's neighbours inside its own record. */
export type vicinal_v1_IndexCodes = "INDEX_CODES_UNSPECIFIED" | "INDEX_CODES_AUTO" | "INDEX_CODES_NONE" | "INDEX_CODES_SQ8" | "INDEX_CODES_SQ4" | "INDEX_CODES_RABITQ" | "INDEX_CODES_INLINED";

/** A vector column whose index has only the first dimensions. */
export type vicinal_v1_IndexDimensions = {
  column?: string | undefined;
  dimensions?: number | undefined;
};

/** The implementation that builds and searches an index. - `INDEX_ENGINE_UNSPECIFIED`: Same as NATIVE. - `INDEX_ENGINE_NATIVE`: Vicinal's own: every kind. - `INDEX_ENGINE_HNSW_RS`: The Rust crate hnsw_rs: HNSW. - `INDEX_ENGINE_FAISS`: The library faiss, in servers built with it: FLAT, IVF_PQ, HNSW. */
export type vicinal_v1_IndexEngine = "INDEX_ENGINE_UNSPECIFIED" | "INDEX_ENGINE_NATIVE" | "INDEX_ENGINE_HNSW_RS" | "INDEX_ENGINE_FAISS";

/** Predictions for an index at the recall that the column declares. */
export type vicinal_v1_IndexForecast = {
  buildMs?: string | undefined;
  /** Candidates or lists; 0 for an exact search. */
  effort?: number | undefined;
  /** In the same format as `SegmentIndex.index`. */
  index?: string | undefined;
  /** The latency of a search that runs alone. */
  latencyUs?: number | undefined;
  /** The working set of searches in bytes: the index, plus the rows if they are compared directly. */
  memoryBytes?: string | undefined;
  /** Below the target if no effort reaches it. */
  recall?: number | undefined;
  /** The throughput of all cores together. */
  searchesPerS?: string | undefined;
};

/** Which index a sealed segment gets. - `INDEX_KIND_UNSPECIFIED`: Same as AUTO. - `INDEX_KIND_AUTO`: FLAT for segments below `flat_below_rows`. Larger segments get the kind predicted to be best for `objective`, among those that reach `min_recall` and fit into `memory_budget`. - `INDEX_KIND_FLAT`: Compare with every row; exact unless `codes` are named. - `INDEX_KIND_HNSW`: A navigable small-world graph. - `INDEX_KIND_IVF_FLAT`: Lists of near rows; a search compares with the rows of the nearest lists. - `INDEX_KIND_IVF_SQ8`: Like IVF_FLAT, but over 8-bit codes. The best candidates are rescored with full vectors. - `INDEX_KIND_IVF_PQ`: Like IVF_SQ8, but over product codes. - `INDEX_KIND_IVF_RABITQ`: Like IVF_SQ8, but over 1-bit codes. - `INDEX_KIND_SCANN`: Like IVF_PQ, but the codes give more weight to errors along the vector. */
export type vicinal_v1_IndexKind = "INDEX_KIND_UNSPECIFIED" | "INDEX_KIND_AUTO" | "INDEX_KIND_FLAT" | "INDEX_KIND_HNSW" | "INDEX_KIND_IVF_FLAT" | "INDEX_KIND_IVF_SQ8" | "INDEX_KIND_IVF_PQ" | "INDEX_KIND_IVF_RABITQ" | "INDEX_KIND_SCANN";

/** How a graph is laid out. - `INDEX_LAYOUT_UNSPECIFIED`: Same as MEMORY. - `INDEX_LAYOUT_MEMORY`: For memory: links are stored separately from rows. - `INDEX_LAYOUT_PAGED`: For disk: a vertex's links and row in one page. */
export type vicinal_v1_IndexLayout = "INDEX_LAYOUT_UNSPECIFIED" | "INDEX_LAYOUT_MEMORY" | "INDEX_LAYOUT_PAGED";

/** The goal by which the server chooses an AUTO index and any parameters left to it. - `INDEX_OBJECTIVE_UNSPECIFIED`: Same as LATENCY. - `INDEX_OBJECTIVE_LATENCY`: Low latency per search. - `INDEX_OBJECTIVE_THROUGHPUT`: Many searches at once. - `INDEX_OBJECTIVE_MEMORY`: Little memory. */
export type vicinal_v1_IndexObjective = "INDEX_OBJECTIVE_UNSPECIFIED" | "INDEX_OBJECTIVE_LATENCY" | "INDEX_OBJECTIVE_THROUGHPUT" | "INDEX_OBJECTIVE_MEMORY";

/** Index parameters of a vector column. Zero means default. Parameters that belong to other kinds have no effect. */
export type vicinal_v1_IndexSpec = {
  /** FLAT and HNSW. Default: AUTO. */
  codes?: vicinal_v1_IndexCodes | undefined;
  /** The index has only so many first dimensions, and the whole vectors decide among its candidates. It suits Matryoshka models; `min_recall` holds for any. It must be below the column's dimension, and 0 means all. Not for BINARY, other engines or TIER_FAR. An apply or a trial that does not set it keeps the column's value. */
  dimensions?: number | undefined;
  /** HNSW: candidates kept while a vertex is linked. 4 to 4096, default 128. */
  efConstruction?: number | undefined;
  /** Default: NATIVE. */
  engine?: vicinal_v1_IndexEngine | undefined;
  /** AUTO: segments with fewer rows stay FLAT. Default 4096. */
  flatBelowRows?: string | undefined;
  kind?: vicinal_v1_IndexKind | undefined;
  /** HNSW. Default: MEMORY. */
  layout?: vicinal_v1_IndexLayout | undefined;
  /** IVF and SCANN: number of lists per segment, 1 to 65,536. Default: derived from the row count. */
  lists?: number | undefined;
  /** HNSW: links of a vertex above the ground layer, twice as many on it. 2 to 256, default 16. With inlined codes it is rounded up to a multiple of 16. */
  m?: number | undefined;
  /** AUTO: limit in bytes on the predicted working set of searches in the column's sealed segments. It covers codes and links, and the rows if the index compares them directly. Default: 60 % of the server's memory, minus the share of all other indexes. */
  memoryBudget?: string | undefined;
  /** The recall target of searches that set no effort. AUTO chooses the index for it. Above 0 and at most 1, default 0.95. */
  minRecall?: number | undefined;
  /** Default: LATENCY. */
  objective?: vicinal_v1_IndexObjective | undefined;
  /** IVF_PQ: bits per product code, 4 or 8, default 4. IVF_RABITQ: bits per dimension, 1 to 8, default 1. */
  pqBits?: number | undefined;
  /** IVF_PQ and SCANN: product codes per row, 1 to the dimension. Default: derived from the dimension. */
  pqSubvectors?: number | undefined;
};

export type vicinal_v1_InsertRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  rows?: vicinal_v1_RowBatch | undefined;
};

export type vicinal_v1_InsertResponse = {
  /** Zero-based batch indexes of the rows whose ids already existed. Their outcome is ALREADY_EXISTS. */
  alreadyExists?: Array<number> | undefined;
  copies?: vicinal_v1_Copies | undefined;
  /** Rows added. */
  inserted?: string | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
};

/** Integer ids. */
export type vicinal_v1_IntIds = {
  values?: Array<string> | undefined;
};

/** Integers of any width, each within the range of its column's type. */
export type vicinal_v1_IntValues = {
  values?: Array<string> | undefined;
};

export type vicinal_v1_InviteRequest = { [key: string]: never };

export type vicinal_v1_InviteResponse = {
  /** The peer addresses of the nodes, for `vicinal serve --join`. */
  join?: Array<string> | undefined;
  /** For `vicinal serve --token-file`. It lets one node in. */
  token?: string | undefined;
  /** Seconds until the token expires. */
  validS?: string | undefined;
};

/** Background jobs of one kind. */
export type vicinal_v1_Jobs = {
  kind?: string | undefined;
  running?: string | undefined;
  waiting?: string | undefined;
};

/** A collection as it was before it, or some of its columns, were dropped. */
export type vicinal_v1_KeptDrop = {
  /** The size of its files, for one replica of each shard. */
  bytes?: string | undefined;
  collection?: string | undefined;
  /** Empty if the whole collection was dropped. */
  columns?: Array<string> | undefined;
  /** For `drop_id` of a clone. */
  id?: string | undefined;
  /** False if no node that answers has one of its shards. It cannot be brought back then. */
  isWhole?: boolean | undefined;
  rows?: string | undefined;
  timeUs?: string | undefined;
};

export type vicinal_v1_Key = {
  claims?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  /** Times are microseconds since 1970. */
  createdUs?: string | undefined;
  expiresUs?: string | undefined;
  /** The public part of the key: `vk_ID_...`. */
  id?: string | undefined;
  limits?: vicinal_v1_KeyLimits | undefined;
  name?: string | undefined;
  /** The end of the secret that the last rotation replaced. */
  previousExpiresUs?: string | undefined;
  roles?: Array<string> | undefined;
};

/** In a request, a limit that is left out stays as it is, and 0 removes it. */
export type vicinal_v1_KeyLimits = {
  /** Bytes of request messages. */
  bytesPerS?: number | undefined;
  /** The share of all search threads' time, at most 1. */
  cpuShare?: number | undefined;
  requestsPerS?: number | undefined;
};

/** The last erasure in a collection. */
export type vicinal_v1_LastErasure = {
  collectionId?: number | undefined;
  timeUs?: string | undefined;
};

/** What a cache or the store has done. */
export type vicinal_v1_LevelWork = {
  /** Bytes that it gave. */
  bytes?: string | undefined;
  hits?: string | undefined;
  misses?: string | undefined;
  /** The time spent waiting for it, in microseconds. */
  timeUs?: string | undefined;
};

/** Collections with the same mark come from one collection, by clones, restores or copies. An erasure in one of them names the others. */
export type vicinal_v1_Lineage = {
  collectionId?: number | undefined;
  mark?: string | undefined;
};

export type vicinal_v1_ListAliasesRequest = {
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_ListAliasesResponse = {
  aliases?: Array<vicinal_v1_Alias> | undefined;
};

export type vicinal_v1_ListCollectionsRequest = {
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_ListCollectionsResponse = {
  collections?: Array<vicinal_v1_CollectionSummary> | undefined;
};

export type vicinal_v1_ListDatabasesRequest = { [key: string]: never };

export type vicinal_v1_ListDatabasesResponse = {
  databases?: Array<vicinal_v1_DatabaseSummary> | undefined;
};

export type vicinal_v1_ListKeysRequest = { [key: string]: never };

export type vicinal_v1_ListKeysResponse = {
  keys?: Array<vicinal_v1_Key> | undefined;
};

export type vicinal_v1_ListModelsRequest = {
  /** The name of a collection, which need not exist. Default: any in the database. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_ListModelsResponse = {
  /** The highest feature level of this node, from 16 on. A node ignores the fields of later levels, so clients ask before they send those. */
  featureLevel?: number | undefined;
  /** Those that embed, by name. */
  models?: Array<vicinal_v1_Model> | undefined;
  /** Those for Rerank. */
  rerankers?: Array<vicinal_v1_Model> | undefined;
};

export type vicinal_v1_ListRolesRequest = { [key: string]: never };

export type vicinal_v1_ListRolesResponse = {
  roles?: Array<vicinal_v1_Role> | undefined;
};

export type vicinal_v1_ListSnapshotsRequest = {
  store?: string | undefined;
};

export type vicinal_v1_ListSnapshotsResponse = {
  snapshots?: Array<vicinal_v1_Snapshot> | undefined;
};

export type vicinal_v1_ListTenantsRequest = {
  /** The page begins behind this key. Default: with the smallest. */
  after?: vicinal_v1_Value | undefined;
  /** Name or alias of a collection with a shard key. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Tenants per page; 1 to 16,384, default 1,000. */
  limit?: number | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
};

export type vicinal_v1_ListTenantsResponse = {
  /** Whether more tenants follow. Pass the last key as `after` to get them. */
  hasMore?: boolean | undefined;
  /** With `partial_ok`: the rows missing from the answer, as in CountResponse. */
  missingRows?: Array<string> | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  /** In ascending order of their keys. A caller with a row rule sees only the rows that pass it. */
  tenants?: Array<vicinal_v1_Tenant> | undefined;
};

export type vicinal_v1_ListUsersRequest = { [key: string]: never };

export type vicinal_v1_ListUsersResponse = {
  users?: Array<vicinal_v1_User> | undefined;
};

export type vicinal_v1_LogStats = {
  bytes?: string | undefined;
  entries?: string | undefined;
  /** Set when the log failed: writes are refused until a restart. */
  failure?: string | undefined;
  files?: string | undefined;
  /** fsyncs since start. */
  syncs?: string | undefined;
};

export type vicinal_v1_MapRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** A scalar column whose values come with the points. Default: none. */
  colourBy?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Only rows that pass are drawn. Rows without a vector never are. Default: all rows. */
  filter?: vicinal_v1_Filter | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  /** Rows to draw; at most 10,000, which is the default. If more rows pass, each has the same chance, whatever its shard. The hashes of the ids decide, so the same rows give the same map. */
  rows?: number | undefined;
  /** Which dense vector column. Default: see `CollectionSpec.default_vector`. */
  vectorColumn?: string | undefined;
  /** Also place the recent queries that the answering node has sampled for this column. They are other users' data, so this needs the right `manage` and no row rule. Default: no. */
  withQueries?: boolean | undefined;
};

/** Rows that are near each other by the column's metric get points near each other. The axes, and the gaps between far groups, mean nothing. */
export type vicinal_v1_MapResponse = {
  /** With `colour_by`: its values, in the order of the ids. Not set if no row is drawn. */
  colours?: vicinal_v1_ColumnValues | undefined;
  /** The rows that are drawn. Not set if there are none. */
  ids?: vicinal_v1_Ids | undefined;
  /** With a shard key that the request does not fix: the tenant of each row, in the order of the ids. */
  keys?: vicinal_v1_ColumnValues | undefined;
  /** With `partial_ok`: the rows that could not be sampled, as in ScrollResponse. */
  missingRows?: Array<string> | undefined;
  /** The rows that pass the filter and have a vector, drawn or not. */
  passingRows?: string | undefined;
  /** 8 bytes for each id: x and y as little-endian 32-bit floats, from -1 to 1. */
  points?: string | undefined;
  /** With `with_queries`: 8 bytes for each query, as in `points`. A query lies among the drawn rows that are nearest to it. Empty if no row is drawn, or the node has sampled no query. */
  queryPoints?: string | undefined;
  /** For each query: the index in `ids` of its nearest drawn row. */
  queryRows?: Array<number> | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  /** The vector column. */
  vectorColumn?: string | undefined;
};

/** The matches of one query. Those of a text are all rows that it finds. Any other search, and a stage with a radius, matches the rows that it hands up without the filters of the facets. */
export type vicinal_v1_Matches = {
  /** One for each of the request's. */
  facets?: Array<vicinal_v1_FacetCounts> | undefined;
  /** Whether a stage has handed up as many rows as its depth allows, so that more might match. */
  isBounded?: boolean | undefined;
  /** With `count_groups`, this and the `rows` of each FacetValue are numbers of groups. */
  total?: string | undefined;
};

export type vicinal_v1_MemoryComponent = {
  bytes?: string | undefined;
  /** For example `growing segments`, `id maps`, `log cache`, `index builds`, `runtime and allocator`. */
  name?: string | undefined;
};

/** Memory by component, with the operating system's totals for comparison. */
export type vicinal_v1_MemoryStats = {
  components?: Array<vicinal_v1_MemoryComponent> | undefined;
  /** The memory limit: the configured one, the machine's or the control group's. */
  limitBytes?: string | undefined;
  /** Anonymous memory of the process by the operating system's account (RssAnon). */
  processAnonymousBytes?: string | undefined;
  /** File-backed memory of the process (RssFile): mapped segments and the binary; the system takes it back when it needs to. */
  processMappedBytes?: string | undefined;
  /** The sum of all components. Writes are admitted based on this value. */
  usedBytes?: string | undefined;
};

/** How two vectors are compared. Scores in responses are values of this metric. - `METRIC_UNSPECIFIED`: Refused in a schema: a metric must be chosen. - `METRIC_L2`: Squared Euclidean distance. Lower is nearer. - `METRIC_INNER_PRODUCT`: Inner product. Higher is nearer. - `METRIC_COSINE`: Cosine of the angle, -1 to 1. Higher is nearer. Zero vectors are refused. - `METRIC_HAMMING`: Number of differing bits; binary vectors only. Lower is nearer. - `METRIC_JACCARD`: Differing bits divided by the bits set in either vector, 0 to 1; binary vectors only. Lower is nearer. */
export type vicinal_v1_Metric = "METRIC_UNSPECIFIED" | "METRIC_L2" | "METRIC_INNER_PRODUCT" | "METRIC_COSINE" | "METRIC_HAMMING" | "METRIC_JACCARD";

export type vicinal_v1_MirrorAccessRequest = {
  /** Only compare. */
  dryRun?: boolean | undefined;
  /** From ExportAccess. */
  records?: Array<string> | undefined;
};

/** It names records as `user/NAME`, `key/NAME`, `role/NAME` or `note/TOPIC`. */
export type vicinal_v1_MirrorAccessResponse = {
  /** Those of the primary that would have replaced the caller's own. */
  leftOut?: Array<string> | undefined;
  /** Those that the primary lacks. */
  removed?: Array<string> | undefined;
  /** Those that were added or replaced. */
  written?: Array<string> | undefined;
};

/** A model in the configuration of the node that answers. */
export type vicinal_v1_Model = {
  /** For `Embedding.model`. */
  name?: string | undefined;
  ownName?: string | undefined;
  queryPrefix?: string | undefined;
  rowPrefix?: string | undefined;
  /** The tokens that it reads of a text, if the server runs it. Otherwise 0. */
  tokensMax?: number | undefined;
};

/** What a model did for a search. */
export type vicinal_v1_ModelWork = {
  /** Those of them whose vectors were in the cache. */
  cached?: number | undefined;
  /** The vector column. */
  column?: string | undefined;
  /** As in Embedding. */
  model?: string | undefined;
  /** Texts of the search for this column. */
  texts?: number | undefined;
  /** The wait for the vectors, in microseconds. */
  us?: number | undefined;
};

export type vicinal_v1_MoveRequest = {
  /** The node that has the replica. */
  fromNode?: string | undefined;
  shard?: string | undefined;
  /** A node that has no replica of this shard. */
  toNode?: string | undefined;
};

export type vicinal_v1_MoveResponse = { [key: string]: never };

/** A replica that is being added, removed or moved. */
export type vicinal_v1_MoveStatus = {
  /** Bytes of files that have reached the new replica. */
  bytesCopied?: string | undefined;
  /** Bytes of files that it needs in all; 0 until it has begun to fetch them. */
  bytesTotal?: string | undefined;
  /** 0 if a replica is only added. */
  fromNode?: string | undefined;
  reason?: string | undefined;
  shard?: string | undefined;
  /** 0 if a replica is only removed. */
  toNode?: string | undefined;
};

/** A column with a list of vectors in each row. A query is such a list too. The score is MaxSim: the sum, over the query's vectors, of the best score with one of the row's. Higher is nearer. */
export type vicinal_v1_MultiColumn = {
  /** Of each vector; 1 to 32,768. */
  dimension?: number | undefined;
  /** F32 or F16. Default: F32. */
  element?: vicinal_v1_ElementType | undefined;
  /** INNER_PRODUCT or COSINE. */
  metric?: vicinal_v1_Metric | undefined;
  /** Like the name of any column. */
  name?: string | undefined;
  /** Whether rows may be null here. Default: no. */
  nullable?: boolean | undefined;
};

/** All columns of a collection with several vectors a row. */
export type vicinal_v1_MultiColumns = {
  columns?: Array<vicinal_v1_MultiColumn> | undefined;
};

/** Lists of vectors: row i takes the next `counts[i]` vectors. Their elements are in `packed` or in `floats`. Answers have `packed`, in the column's element type. */
export type vicinal_v1_MultiVectors = {
  /** One for each row or query; 0 for a null row. At most 4,096 vectors, of 4 MiB together. */
  counts?: Array<number> | undefined;
  /** Finite numbers only. */
  floats?: Array<number> | undefined;
  /** Like `Vectors.packed`, of the type `Vectors.element`. */
  packed?: string | undefined;
};

/** A list that an update replaces as a whole. */
export type vicinal_v1_NameList = {
  values?: Array<string> | undefined;
};

/** Whether lower or higher scores are nearer. - `NEARER_LOWER`: The lowest score is nearest. - `NEARER_HIGHER`: The highest score is nearest. */
export type vicinal_v1_Nearer = "NEARER_UNSPECIFIED" | "NEARER_LOWER" | "NEARER_HIGHER";

/** Finds the rows nearest to a vector. */
export type vicinal_v1_Nearest = {
  /** Default: see `CollectionSpec.default_vector`; for a sparse vector, the only sparse column. */
  column?: string | undefined;
  params?: vicinal_v1_SearchParams | undefined;
  /** In place of `vector`: a text of at most 64 KiB, which the column's model embeds. If the default column has no model, the default is the only one that has. */
  text?: string | undefined;
  /** Exactly one vector, dense or sparse. Sparse search finds only rows that share an index with it. It is exact unless the stage or the request has a `min_recall`. */
  vector?: vicinal_v1_Vectors | undefined;
};

/** One node's part of a search. */
export type vicinal_v1_NodePlan = {
  /** The measured round trip to it, in microseconds; 0 for the node that took the request. */
  networkUs?: number | undefined;
  nodeId?: string | undefined;
  /** Predicted latency of its part without the network, in microseconds. */
  predictedLatencyUs?: number | undefined;
  /** The shards that it searches. */
  shards?: Array<string> | undefined;
};

/** - `NODE_STATE_AWAY`: It is silent. Its replicas are replaced after `cluster.replace_after_s`. - `NODE_STATE_DRAINING`: Its replicas are moving to other nodes. - `NODE_STATE_DRAINED`: It has no replicas of collections left, and can be removed. */
export type vicinal_v1_NodeState = "NODE_STATE_UNSPECIFIED" | "NODE_STATE_UP" | "NODE_STATE_AWAY" | "NODE_STATE_DRAINING" | "NODE_STATE_DRAINED";

export type vicinal_v1_NodeWindows = {
  nodeId?: string | undefined;
  /** The same stretches of time as in `total`, by this node's clock. */
  windows?: Array<vicinal_v1_Window> | undefined;
};

/** A NUMA node. Each segment is placed on one node, whose threads search it when they have time. On a machine with one node, nothing is placed or counted. */
export type vicinal_v1_NumaNode = {
  /** The operating system's numbers of its cores. */
  cores?: Array<number> | undefined;
  /** Searches of this node's segments by its own threads. Each segment of a search counts, as does each portion of a long scan. */
  localSearches?: string | undefined;
  /** The operating system's number for the node. */
  number?: number | undefined;
  /** Searches of other nodes' segments by this node's threads. */
  remoteSearches?: string | undefined;
  searchThreads?: number | undefined;
  /** Bytes of rows in the node's segments. */
  segmentBytes?: string | undefined;
  /** Sealed segments placed on this node. A segment is placed when it is first searched or copied to memory. */
  segments?: string | undefined;
};

/** Sorts rows by a column or by id. Nulls come last, and ties are ordered by id. */
export type vicinal_v1_OrderBy = {
  /** A bool, number, timestamp or string column, or `id`. */
  column?: string | undefined;
  /** Default: ASCENDING. */
  direction?: vicinal_v1_Direction | undefined;
};

/** A write that can be undone. */
export type vicinal_v1_PastWrite = {
  /** The rows that it deleted or replaced. */
  ended?: string | undefined;
  /** Whether a filter chose its rows. */
  hasFilter?: boolean | undefined;
  /** `delete`, `update`, `upsert` or `insert`. */
  kind?: string | undefined;
  /** One for each shard whose rows it changed. */
  positions?: Array<vicinal_v1_Position> | undefined;
  timeUs?: string | undefined;
};

export type vicinal_v1_PhaseTime = {
  /** As the label `phase` of the metrics. */
  phase?: string | undefined;
  tookUs?: string | undefined;
};

/** Where a search runs. - `PLACEMENT_INLINE`: On the thread that received it, because a handoff would cost more than the search. - `PLACEMENT_POOL`: On a thread of the search pool. - `PLACEMENT_SPREAD`: On all threads of the search pool of a NUMA node. */
export type vicinal_v1_Placement = "PLACEMENT_UNSPECIFIED" | "PLACEMENT_INLINE" | "PLACEMENT_POOL" | "PLACEMENT_SPREAD";

/** A candidate plan and its predictions. */
export type vicinal_v1_PlanCandidate = {
  /** Whether this plan is the cheapest, and therefore chosen. */
  chosen?: boolean | undefined;
  /** Candidates that a graph keeps, or lists that are probed; 0 where rows are compared. */
  effort?: number | undefined;
  /** Whether the plan reads a far segment. CODES then reads the codes of the nearest lists and a few rows, and SURVIVORS reads the vectors of the rows that pass. */
  isFar?: boolean | undefined;
  /** Not set if this plan cannot satisfy the request; `reason` says why. */
  predicted?: vicinal_v1_PlanCost | undefined;
  /** The basis of the prediction, or why the plan cannot satisfy the request. */
  reason?: string | undefined;
  /** Set only if `predicted` is set. */
  recall?: vicinal_v1_ExpectedRecall | undefined;
  /** With `compare_rounds`, unless rows are grouped. */
  run?: vicinal_v1_PlanRun | undefined;
  way?: vicinal_v1_PlanWay | undefined;
};

/** The predicted cost per query of one plan for a segment. */
export type vicinal_v1_PlanCost = {
  /** Time of one thread, in microseconds. */
  cpuUs?: number | undefined;
  /** Thread time plus waits for file pages, in memory and on disk, in microseconds. Plans are compared by this value. */
  latencyUs?: number | undefined;
  /** Bytes of rows, codes and links that are read. */
  memoryBytes?: string | undefined;
  /** Pages of 4 KiB read from disk, estimated from how much of the segment is not in memory. */
  pages?: string | undefined;
};

/** Measurements from running one plan for a segment several times. */
export type vicinal_v1_PlanRun = {
  /** The fraction of the segment's nearest rows that it found, compared with an exact plan. */
  recall?: number | undefined;
  /** How often it was run. */
  rounds?: number | undefined;
  /** The median, in microseconds. */
  us?: number | undefined;
};

/** A way to find the nearest rows of a segment. - `PLAN_WAY_SKIP`: Skip the segment: no row passes the filter. - `PLAN_WAY_INDEX`: Search the index. With a filter, the rows that pass are used as a mask. - `PLAN_WAY_CODES`: Scan the codes of the rows that pass, then compare with the best rows. The index keeps a code for every row. - `PLAN_WAY_SURVIVORS`: Compare with the rows that pass the filter. Where they are close together, the rows between them are compared too. - `PLAN_WAY_SCAN`: Compare with all rows. Used when all pass. - `PLAN_WAY_PARTIAL_INDEX`: Search an index of only the rows that pass the filter. Frequently used filters get such an index. */
export type vicinal_v1_PlanWay = "PLAN_WAY_UNSPECIFIED" | "PLAN_WAY_SKIP" | "PLAN_WAY_INDEX" | "PLAN_WAY_CODES" | "PLAN_WAY_SURVIVORS" | "PLAN_WAY_SCAN" | "PLAN_WAY_PARTIAL_INDEX";

/** The position of a write in a shard's history. A write has one for each shard that it touched. */
export type vicinal_v1_Position = {
  /** The index of the write in the shard's Raft log. */
  index?: string | undefined;
  /** The shard's number. */
  shard?: string | undefined;
};

/** - `PROFILE_KIND_UNSPECIFIED`: The same as `PROFILE_KIND_CPU`. - `PROFILE_KIND_CPU`: The stacks of running threads, 99 times in each second of CPU time. - `PROFILE_KIND_HEAP`: The stacks that allocated memory during the profile which is still in use at its end. - `PROFILE_KIND_TASKS`: What the node works on now. - `PROFILE_KIND_LIST`: The list of the profiles that `profiles.continuous` has kept. - `PROFILE_KIND_KEPT`: One of those, by `kept_id`. */
export type vicinal_v1_ProfileKind = "PROFILE_KIND_UNSPECIFIED" | "PROFILE_KIND_CPU" | "PROFILE_KIND_HEAP" | "PROFILE_KIND_TASKS" | "PROFILE_KIND_LIST" | "PROFILE_KIND_KEPT";

export type vicinal_v1_ProfileRequest = {
  /** The `id` of a kept profile. */
  keptId?: string | undefined;
  kind?: vicinal_v1_ProfileKind | undefined;
  /** The node to profile; 0 for the one that takes the request. */
  nodeId?: string | undefined;
  /** How long the CPU or the heap is sampled: at most 600, and 30 for 0. A node that samples its heap from its start answers at once. */
  seconds?: number | undefined;
};

export type vicinal_v1_ProfileResponse = {
  /** The list, oldest first. */
  kept?: Array<vicinal_v1_ProfileSummary> | undefined;
  nodeId?: string | undefined;
  /** For the CPU, the heap and a kept profile. */
  profile?: vicinal_v1_SampledProfile | undefined;
  tasks?: vicinal_v1_Tasks | undefined;
};

export type vicinal_v1_ProfileStack = {
  /** Places in `functions`, from the outermost caller inwards. */
  functions?: Array<number> | undefined;
  /** The thread's name without its number. Empty for the heap. */
  thread?: string | undefined;
  /** Microseconds of CPU time, or bytes. Both are estimated from samples. */
  value?: string | undefined;
};

export type vicinal_v1_ProfileSummary = {
  /** How long it sampled; 0 for a heap that is sampled from the node's start. */
  durationUs?: string | undefined;
  /** When it ended, in microseconds since 1970. */
  endedUs?: string | undefined;
  /** Its number among the kept profiles; 0 for one that was asked for. */
  id?: string | undefined;
  /** CPU or heap. */
  kind?: vicinal_v1_ProfileKind | undefined;
  /** The sum of the stacks' values. */
  total?: string | undefined;
};

export type vicinal_v1_PromoteRequest = {
  /** Default: the role of all databases. */
  database?: string | undefined;
  /** Also if some copies are not whole, or it has handed over to another. */
  force?: boolean | undefined;
  /** If set: only while this is the token of the last Follow or Demote. */
  token?: string | undefined;
};

export type vicinal_v1_PromoteResponse = {
  role?: vicinal_v1_StandbyRole | undefined;
  /** Why a write of the sync may still be on its way. Empty if none is. */
  warnings?: Array<string> | undefined;
};

/** A stage of a search, with the stages that feed it. A tree has at most 16 stages and 4 levels. Ties go to the lower id. */
export type vicinal_v1_Query = {
  /** Rows that the stage hands up, at most 16,384. Default: 100, or k if that is more. The top stage hands up as many as the request needs, and its depth is the default for the others. */
  depth?: number | undefined;
  diverse?: vicinal_v1_Diverse | undefined;
  /** Holds for this stage and its inputs. */
  filter?: vicinal_v1_Filter | undefined;
  formula?: vicinal_v1_Formula | undefined;
  fuse?: vicinal_v1_Fuse | undefined;
  /** Fuse and Formula need at least one, Diverse and Rerank exactly one. With inputs, Nearest, Recommend and Text score only their rows, exactly. */
  inputs?: Array<vicinal_v1_Query> | undefined;
  /** Its name in `Hits.stages`. Default: the name of its column or text index, or `fuse`, `formula` or `diverse`; with `_2` and so on where that is taken. */
  name?: string | undefined;
  nearest?: vicinal_v1_Nearest | undefined;
  /** As in SearchRequest, for the scores of this stage. */
  radius?: number | undefined;
  recommend?: vicinal_v1_Recommend | undefined;
  rerank?: vicinal_v1_Rerank | undefined;
  text?: vicinal_v1_Text | undefined;
  /** Its weight as an input of Fuse. Default: 1. */
  weight?: number | undefined;
};

/** The searches and writes of a collection. One in 16 searches is sampled, and older activity has less weight. */
export type vicinal_v1_QueryMix = {
  /** The fraction of searches that had a filter, 0 to 1. */
  filtered?: number | undefined;
  /** The mean number of neighbours requested. */
  k?: number | undefined;
  /** The mean recall target of the searches that had one; 0 if none had. */
  minRecall?: number | undefined;
  /** Rows that were deleted or replaced. */
  rowsReplaced?: string | undefined;
  rowsWritten?: string | undefined;
  searches?: string | undefined;
};

export type vicinal_v1_Queue = {
  name?: string | undefined;
  waiting?: string | undefined;
};

/** Options of every read. */
export type vicinal_v1_ReadOptions = {
  /** Which replica answers. Default: `cluster.balance` for searches. Other reads use the replicas of the node that is asked, where it has some. */
  balance?: vicinal_v1_Balance | undefined;
  /** How fresh the answer must be. Default: STRONG. */
  consistency?: vicinal_v1_Consistency | undefined;
  /** Return a partial answer instead of an error if shards are unreachable or segments are damaged. A search without groups or pages that reaches its deadline also returns the hits found until shortly before. If it is still waiting for a thread, it has no hits and still fails with DEADLINE_EXCEEDED. Default: no. */
  partialOk?: boolean | undefined;
  /** The caller has chosen this node by `Cluster.Route`. The node then reads its own replicas where it has some, and leaves hedging to the caller. Default: no. */
  placed?: boolean | undefined;
  /** For SESSION: the positions that the caller's writes returned, and the `read_at` of its reads. The latest one of each shard is enough. A single node has all writes, so it ignores this field. */
  session?: Array<vicinal_v1_Position> | undefined;
  /** Timeout in milliseconds; 0 means none. If the header `grpc-timeout` is also set, the shorter timeout applies. */
  timeoutMs?: number | undefined;
};

/** The evidence for an expected recall. With several segments, the weakest is reported. - `RECALL_GROUNDS_EXACT`: All rows that pass are compared, so the recall is 1. - `RECALL_GROUNDS_QUERIES`: Mostly user queries, replayed and compared with the exact answer. - `RECALL_GROUNDS_ROWS`: Rows of the segment used as queries, each excluded from its own search. Only those count whose search went like this one. - `RECALL_GROUNDS_NOTHING`: Too few searches like this one were checked, so `mean` is only an estimate. - `RECALL_GROUNDS_CODES`: Rows that wait for their index are prefiltered by codes. This skips most rows, and misses at worst one neighbour in a thousand. */
export type vicinal_v1_RecallGrounds = "RECALL_GROUNDS_UNSPECIFIED" | "RECALL_GROUNDS_EXACT" | "RECALL_GROUNDS_QUERIES" | "RECALL_GROUNDS_ROWS" | "RECALL_GROUNDS_NOTHING" | "RECALL_GROUNDS_CODES";

/** Finds rows that are like some examples and unlike others. Scores and their direction are those of Nearest in the same column. No stage of the tree finds a row that is an example. */
export type vicinal_v1_Recommend = {
  /** Any vector column. Default: as in Nearest. With ids alone and no dense column, the only sparse one, or else the only one with lists. */
  column?: string | undefined;
  /** With a shard key: the tenant of the ids. It is required unless the request's filter or the caller's row rule fixes it. */
  key?: vicinal_v1_Value | undefined;
  method?: vicinal_v1_RecommendMethod | undefined;
  negative?: vicinal_v1_Examples | undefined;
  params?: vicinal_v1_SearchParams | undefined;
  /** At most 256 examples on both sides together. */
  positive?: vicinal_v1_Examples | undefined;
  /** Whether an id is left out if the caller can see no such row, or if the row has no vector. With no positive example left, the stage finds nothing. Default: no, it is NOT_FOUND. */
  skipMissing?: boolean | undefined;
};

/** How examples become a search. With cosine, each example counts with length 1. For lists of vectors, AVERAGE and SUM join the positives into one list, and take no negatives. - `RECOMMEND_METHOD_UNSPECIFIED`: Same as AVERAGE. - `RECOMMEND_METHOD_AVERAGE`: One search, for the mean of the positives plus its difference from the mean of the negatives. - `RECOMMEND_METHOD_BEST`: One search for each positive. A row has its best score, and is left out if it is nearer to a negative. - `RECOMMEND_METHOD_SUM`: One search, which ranks by the sum of a row's scores with the positives less that with the negatives. L2 needs more positives than negatives. Dense columns with inner product or cosine need no positive. */
export type vicinal_v1_RecommendMethod = "RECOMMEND_METHOD_UNSPECIFIED" | "RECOMMEND_METHOD_AVERAGE" | "RECOMMEND_METHOD_BEST" | "RECOMMEND_METHOD_SUM";

/** A row whose text a model refused. */
export type vicinal_v1_RefusedText = {
  id?: vicinal_v1_Value | undefined;
  /** With a shard key: its tenant. */
  key?: vicinal_v1_Value | undefined;
  reason?: string | undefined;
};

export type vicinal_v1_RemoveRequest = {
  /** Remove it although it still has replicas. They are made anew from the other replicas. */
  force?: boolean | undefined;
  nodeId?: string | undefined;
};

export type vicinal_v1_RemoveResponse = {
  /** The drops that were lost with the node. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_RenameCollectionRequest = {
  /** The collection's name. Aliases are refused here. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Default: the same database. Another one is made if it is missing. A collection with aliases cannot move. */
  newDatabase?: string | undefined;
  /** Follows the rules for collection names. It may be the old one, if the database changes. */
  newName?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_RenameCollectionResponse = { [key: string]: never };

export type vicinal_v1_RenewExportRequest = {
  /** The header `x-request-id` of the export's answer. */
  requestId?: string | undefined;
};

export type vicinal_v1_RenewExportResponse = { [key: string]: never };

/** - `REPLICA_ROLE_VOTER`: It counts for the majority, and can lead. - `REPLICA_ROLE_READER`: It answers reads, and does not vote. - `REPLICA_ROLE_JOINING`: It is new, and still gets its rows. - `REPLICA_ROLE_LEAVING`: It is being replaced or removed. */
export type vicinal_v1_ReplicaRole = "REPLICA_ROLE_UNSPECIFIED" | "REPLICA_ROLE_VOTER" | "REPLICA_ROLE_READER" | "REPLICA_ROLE_JOINING" | "REPLICA_ROLE_LEAVING";

/** One copy of a shard. */
export type vicinal_v1_ReplicaStatus = {
  /** The last entry of the shard's log that it has applied. */
  applied?: string | undefined;
  /** How many entries it is behind. */
  lag?: string | undefined;
  nodeId?: string | undefined;
  /** Set if it cannot work as it should. */
  problem?: string | undefined;
  /** Its number within the shard, never used again. */
  replica?: string | undefined;
  role?: vicinal_v1_ReplicaRole | undefined;
};

/** When a write is acknowledged. - `REPLICATION_QUORUM`: When most voters have it on their disks. - `REPLICATION_SYNC`: When all voters have it on their disks, or most of them after `sync_wait_ms`. - `REPLICATION_ASYNC`: When the leader has it on its disk. It is lost if the leader fails before most voters have it. */
export type vicinal_v1_Replication = "REPLICATION_UNSPECIFIED" | "REPLICATION_QUORUM" | "REPLICATION_SYNC" | "REPLICATION_ASYNC";

export type vicinal_v1_ReportProgressRequest = {
  /** As in Follow. */
  database?: string | undefined;
  /** Whether the owner stops. */
  isLast?: boolean | undefined;
  progress?: vicinal_v1_StandbyProgress | undefined;
  /** The number from Follow, plus the reports that were acknowledged since. A standby with fewer answers ABORTED. */
  reports?: string | undefined;
  /** As in Follow. */
  token?: string | undefined;
};

export type vicinal_v1_ReportProgressResponse = { [key: string]: never };

export type vicinal_v1_ReportTableSyncRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Whether the owner stops. */
  isLast?: boolean | undefined;
  /** The caller's process id. The server adds its address. */
  processId?: number | undefined;
  /** The reports that the caller knows of. It is ABORTED if fewer are stored, or more by another owner. */
  reports?: string | undefined;
  /** Whether the answer waits until the writes of earlier owners have ended. */
  settles?: boolean | undefined;
  /** An opaque text of at most 256 KiB. */
  state?: string | undefined;
  /** A random number above 0. A new one takes over. */
  token?: string | undefined;
  /** Whether another owner has precedence that has reported in the last 15 seconds. */
  waits?: boolean | undefined;
};

export type vicinal_v1_ReportTableSyncResponse = {
  /** With this one. */
  reports?: string | undefined;
};

export type vicinal_v1_RequestInFlight = {
  /** The last phase that it has ended. */
  afterPhase?: string | undefined;
  ageUs?: string | undefined;
  collection?: string | undefined;
  database?: string | undefined;
  requestId?: string | undefined;
  rpc?: string | undefined;
};

/** Scores the rows of its input by a model that reads the question with each row's text. Higher is nearer. Its `depth` is the number of rows that are scored: at most 1,024, default 50 or k. A tree has at most one such stage. It needs feature level 16. A client may run the model itself. Without `model` and `scored`, the answer has the rows to score, with `columns`. The client then repeats the search with `scored`. */
export type vicinal_v1_Rerank = {
  /** Columns of strings, whose values are joined by blank lines. Default: those of the first text index that the input searches, or else of the default one, or else those that a model embeds. */
  columns?: Array<string> | undefined;
  /** A reranker under `models` in the server's configuration. */
  model?: string | undefined;
  /** At most 64 KiB. */
  question?: string | undefined;
  /** The `ids`, `keys` and `scores` of the rows. Others are not ranked. They follow the ranked rows if the matches are counted, and are left out otherwise. */
  scored?: vicinal_v1_Hits | undefined;
};

/** What a node used in a window. In a total, each field is the sum over the nodes. */
export type vicinal_v1_Resources = {
  /** The most anonymous memory by the system's account. */
  anonymousBytes?: string | undefined;
  /** The caches that were asked: `result`, `filter`, `l1` and `l2`. */
  caches?: Array<vicinal_v1_CacheWindow> | undefined;
  /** The most open connections of clients. */
  connections?: string | undefined;
  connectionsOpened?: string | undefined;
  /** The cores that the process may use. */
  cores?: number | undefined;
  cpuUs?: string | undefined;
  /** Free on the disk of the data directory, at the end. */
  diskFreeBytes?: string | undefined;
  diskReadBytes?: string | undefined;
  diskWrittenBytes?: string | undefined;
  /** The most accounted memory. */
  memoryBytes?: string | undefined;
  memoryLimitBytes?: string | undefined;
  /** Bytes of the connections of clients. */
  receivedBytes?: string | undefined;
  /** The most requests in flight at the end of a second. */
  requestsInFlight?: string | undefined;
  sentBytes?: string | undefined;
  /** Time in which the control group held the process back. */
  throttledUs?: string | undefined;
};

export type vicinal_v1_RestartCheckRequest = {
  /** Default: the node that answers. */
  nodeId?: string | undefined;
};

export type vicinal_v1_RestartCheckResponse = {
  /** The node that was checked. */
  nodeId?: string | undefined;
  /** One sentence for each reason to wait. Empty if the node can stop now. */
  obstacles?: Array<string> | undefined;
  /** Those of the obstacles that no waiting ends: the node has a shard's only voter, and no other is to come. That shard is out of service while the node is down. */
  outages?: Array<string> | undefined;
};

export type vicinal_v1_RestoreSnapshotRequest = {
  /** Whether to restore users, keys and roles too, after the collections. It needs admin on `*`, and a server that has at most its first admin. */
  access?: boolean | undefined;
  /** Whether to restore aliases too. An alias that points elsewhere is moved. */
  aliases?: boolean | undefined;
  /** The original name of the collection to restore; empty for all. If several databases of the snapshot have that name, write `DATABASE/NAME`. */
  collection?: string | undefined;
  /** Whether to restore databases and aliases too, and to pass over the collections that an earlier call has restored from this snapshot. `latest` without `collection` implies it. It needs admin on `*`. */
  everything?: boolean | undefined;
  /** The new name; empty to keep the original. Allowed only when restoring one collection. */
  intoCollection?: string | undefined;
  /** The database to restore into; empty for the original one. */
  intoDatabase?: string | undefined;
  /** An id, or `latest`: the newest snapshot that has `collection`, or else the newest of all databases. */
  snapshot?: string | undefined;
  store?: string | undefined;
};

export type vicinal_v1_RestoreSnapshotResponse = {
  progress?: vicinal_v1_SnapshotProgress | undefined;
  /** Set in the last response. */
  restored?: vicinal_v1_RestoredSnapshot | undefined;
};

export type vicinal_v1_RestoreTenantRequest = {
  /** The original name of the collection, or `DATABASE/NAME`. */
  collection?: string | undefined;
  /** The collection to write to; empty for the original name. It is created if it is missing. */
  intoCollection?: string | undefined;
  /** The database to write to; empty for the original one. */
  intoDatabase?: string | undefined;
  /** The tenant's value of the shard key. An integer is written in decimal. */
  key?: string | undefined;
  /** An id, or `latest` for the newest snapshot that has the collection. */
  snapshot?: string | undefined;
  store?: string | undefined;
};

export type vicinal_v1_RestoreTenantResponse = {
  progress?: vicinal_v1_SnapshotProgress | undefined;
  /** Set in the last response. */
  restored?: vicinal_v1_RestoredTenant | undefined;
};

/** How many of each were added. */
export type vicinal_v1_RestoredAccess = {
  keys?: number | undefined;
  /** The user or key that was left out because the first admin has its name or id, as `key/NAME`. */
  leftOut?: Array<string> | undefined;
  roles?: number | undefined;
  /** The snapshot that they are from. For `latest` it is the newest that has users. */
  snapshot?: string | undefined;
  users?: number | undefined;
};

export type vicinal_v1_RestoredCollection = {
  bytes?: string | undefined;
  collection?: string | undefined;
  /** The collection's number, never used again. */
  collectionId?: number | undefined;
  database?: string | undefined;
  rows?: string | undefined;
  /** Whether an earlier call had restored it. */
  wasThere?: boolean | undefined;
};

export type vicinal_v1_RestoredSnapshot = {
  /** Set if the request had `access`. */
  access?: vicinal_v1_RestoredAccess | undefined;
  collections?: Array<vicinal_v1_RestoredCollection> | undefined;
  /** The snapshot's id. */
  snapshot?: string | undefined;
  /** Names each wanted collection that the backup could not read, and so lacks or has in an older state. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_RestoredTenant = {
  collection?: string | undefined;
  database?: string | undefined;
  /** The snapshot's columns that the collection does not have. */
  leftOut?: Array<string> | undefined;
  /** Rows that were written. */
  rows?: string | undefined;
  /** The snapshot's id. */
  snapshot?: string | undefined;
  /** Says so if the backup could not read the collection, and has it in an older state. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_RevokeRightRequest = {
  right?: vicinal_v1_Right | undefined;
  role?: string | undefined;
  scope?: string | undefined;
};

export type vicinal_v1_RevokeRightResponse = { [key: string]: never };

/** Each right includes those before it. */
export type vicinal_v1_Right = "RIGHT_UNSPECIFIED" | "RIGHT_READ" | "RIGHT_WRITE" | "RIGHT_MANAGE" | "RIGHT_ADMIN";

export type vicinal_v1_Role = {
  grants?: Array<vicinal_v1_Grant> | undefined;
  /** The scopes of the grants that were made with `history`. */
  historyScopes?: Array<string> | undefined;
  isBuiltIn?: boolean | undefined;
  name?: string | undefined;
};

export type vicinal_v1_RotateKeyRequest = {
  name?: string | undefined;
  /** Seconds for which the old secret stays valid. */
  overlapS?: string | undefined;
};

export type vicinal_v1_RotateKeyResponse = {
  /** The whole new key. */
  secret?: string | undefined;
};

export type vicinal_v1_RouteNode = {
  /** The address for clients, as `host:port`. */
  address?: string | undefined;
  nodeId?: string | undefined;
  zone?: string | undefined;
};

export type vicinal_v1_RouteRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_RouteResponse = {
  /** The node's `cluster.balance`, for clients that name no policy. */
  balance?: vicinal_v1_Balance | undefined;
  /** Equal on all nodes of a cluster. A client checks by it that an address leads to the same one. */
  clusterId?: string | undefined;
  /** The node's `cluster.hedge_percent`: how many of 100 searches may be sent to a second replica. */
  hedgePercent?: number | undefined;
  /** The node that answers. */
  nodeId?: string | undefined;
  /** The nodes that have replicas of the collection. Empty for a server without peers. */
  nodes?: Array<vicinal_v1_RouteNode> | undefined;
  /** In the order of their slots. */
  shards?: Array<vicinal_v1_ShardRoute> | undefined;
};

/** Rows as columns: ids and columns all have the same length. */
export type vicinal_v1_RowBatch = {
  /** Every column that is not nullable and has no default must be here. An absent column has its default in all rows, or is null there if it has none. */
  columns?: Array<vicinal_v1_ColumnValues> | undefined;
  /** 1 to 65,536 ids, all different. With a shard key, they are different within each tenant. */
  ids?: vicinal_v1_Ids | undefined;
};

/** What one write did, or a part of that. */
export type vicinal_v1_RowChange = {
  deleted?: vicinal_v1_DeletedRows | undefined;
  position?: vicinal_v1_Position | undefined;
  timeUs?: string | undefined;
  /** Whole rows, new or in place of others. Vectors come as in an export. */
  written?: vicinal_v1_RowBatch | undefined;
};

/** The requests of one RPC that ended in a window. */
export type vicinal_v1_RpcWindow = {
  /** Requests by latency, from bucket `first_bucket` on. Unlike percentiles, these can be added up. Bucket b begins at b microseconds if b is below 8, and otherwise at (8 + b % 8) × 2^(b / 8 - 1). */
  buckets?: Array<string> | undefined;
  /** Requests that failed, for any reason. */
  errors?: string | undefined;
  firstBucket?: number | undefined;
  /** Queries of searches, and rows that other requests wrote or returned. Divided by `requests`, it is the size of a batch. */
  items?: string | undefined;
  maxUs?: string | undefined;
  minUs?: string | undefined;
  /** Percentiles are within 7 % of the true ones. */
  p50Us?: string | undefined;
  p90Us?: string | undefined;
  p95Us?: string | undefined;
  p999Us?: string | undefined;
  p99Us?: string | undefined;
  recallCount?: string | undefined;
  /** The sum of the recall that searches expected, and the number of these searches. */
  recallSum?: number | undefined;
  requests?: string | undefined;
  /** As `Search.Search`. */
  rpc?: string | undefined;
  slow?: string | undefined;
  /** The time of all requests. Divided by the window's time, it is how many ran at once. */
  totalUs?: string | undefined;
};

/** A profile of the CPU or the heap. It holds names of functions and threads, and no data. */
export type vicinal_v1_SampledProfile = {
  functions?: Array<string> | undefined;
  /** The same in the format of pprof, compressed by gzip. */
  pprof?: string | undefined;
  /** The largest first. */
  stacks?: Array<vicinal_v1_ProfileStack> | undefined;
  summary?: vicinal_v1_ProfileSummary | undefined;
};

/** A column of scalars. */
export type vicinal_v1_ScalarColumn = {
  /** The value for rows written without this column. If unset, a nullable column is null, and any other column is required in every write. */
  defaultValue?: vicinal_v1_Value | undefined;
  /** Whether the values go to the store with the vectors of a FAR collection. Only for strings, JSON and arrays. They can be written and returned, but no filter, order, group or row rule may name them. Fixed when the column is made. Default: no for a new column, and no change for an existing one. */
  far?: boolean | undefined;
  /** Can be changed later; segments are then re-indexed in the background. Default: AUTO. */
  index?: vicinal_v1_ColumnIndex | undefined;
  /** Whether each row holds an array of values of this type. Not for JSON. Default: no. */
  isArray?: boolean | undefined;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . ; not `id`. */
  name?: string | undefined;
  /** Whether rows may have no value. Default: no. */
  nullable?: boolean | undefined;
  type?: vicinal_v1_ScalarType | undefined;
};

/** The type of a scalar column. - `SCALAR_TYPE_UNSPECIFIED`: Refused: a type must be chosen. - `SCALAR_TYPE_FLOAT64`: Finite 64-bit floats. - `SCALAR_TYPE_STRING`: UTF-8, at most 4 MiB. - `SCALAR_TYPE_TIMESTAMP`: Microseconds since 1970-01-01 UTC. - `SCALAR_TYPE_JSON`: A JSON document as text, at most 4 MiB and 64 levels. - `SCALAR_TYPE_INT8`: Narrower signed integers. Values out of range are refused. - `SCALAR_TYPE_FLOAT32`: Finite 32-bit floats. */
export type vicinal_v1_ScalarType = "SCALAR_TYPE_UNSPECIFIED" | "SCALAR_TYPE_BOOL" | "SCALAR_TYPE_INT64" | "SCALAR_TYPE_FLOAT64" | "SCALAR_TYPE_STRING" | "SCALAR_TYPE_TIMESTAMP" | "SCALAR_TYPE_JSON" | "SCALAR_TYPE_INT8" | "SCALAR_TYPE_INT16" | "SCALAR_TYPE_INT32" | "SCALAR_TYPE_FLOAT32";

/** How a collection's rows are spread and copied. A field that is not set has its default in a new collection, and does not change in an existing one. */
export type vicinal_v1_Scaling = {
  /** Whether a shard splits by itself when it grows too large. A smaller `shards` than the collection has then changes nothing. Default: false. */
  autoSplit?: boolean | undefined;
  /** Default: QUORUM. */
  replication?: vicinal_v1_Replication | undefined;
  /** The column whose value names a row's tenant and decides its shard. It holds strings or integers, without nulls or a default. A row is then named by key and id. It is fixed when the collection is made. Default: none. */
  shardKey?: string | undefined;
  /** With `auto_split`: the size of a shard's live rows and their indexes from which it splits. At least 1 MiB. Default: 64 GiB. */
  splitAboveBytes?: string | undefined;
  /** With SYNC: a write that some voter lacks by then fails with UNAVAILABLE. Default: false. */
  syncStrict?: boolean | undefined;
  /** With SYNC: how long a write waits for the last voters. 1 to 60,000. Default: 1,000. */
  syncWaitMs?: number | undefined;
};

export type vicinal_v1_ScrollRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** As in GetRequest. */
  columns?: Array<string> | undefined;
  /** The previous page's `next`; empty for the first page. */
  cursor?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Must be the same for every page of a scroll. Default: all rows. */
  filter?: vicinal_v1_Filter | undefined;
  /** Rows per page; 1 to 16,384, default 100. A page is cut short if it would not fit into a message, and `next` continues after its last row. */
  limit?: number | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  /** Must be the same for every page of a scroll. A row whose value in this column changes meanwhile appears at its new position; other rows appear once. Default: an internal order, which is cheaper. */
  orderBy?: vicinal_v1_OrderBy | undefined;
  /** Maximum bytes per page, for clients that accept less than the server may send. Most gRPC libraries accept 4194304. A page always has at least one row. Default: `limits.message_bytes`. */
  pageBytes?: number | undefined;
};

export type vicinal_v1_ScrollResponse = {
  /** With a shard key that the request does not fix: the tenant of each row, in the order of the ids. */
  keys?: vicinal_v1_ColumnValues | undefined;
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range, and one line names each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  /** The cursor of the next page. Only an empty cursor marks the last page; a short page does not. */
  next?: string | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  rows?: vicinal_v1_RowBatch | undefined;
};

/** The time spent in each phase of a search, in microseconds. */
export type vicinal_v1_SearchAnalysis = {
  /** Reading ids and columns of the rows found. */
  columnsUs?: number | undefined;
  /** Distances computed. */
  distances?: string | undefined;
  /** As in SearchReport. */
  far?: vicinal_v1_FarWork | undefined;
  filterUs?: number | undefined;
  /** Rows of the answer. */
  hits?: string | undefined;
  /** Merging the segments' results. */
  mergeUs?: number | undefined;
  /** Choosing a plan for every segment. */
  planUs?: number | undefined;
  /** Searching all segments. On several threads the searches overlap. */
  searchUs?: number | undefined;
  /** The total, including the time between phases. */
  totalUs?: number | undefined;
};

export type vicinal_v1_SearchBatchRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Columns to return with each hit, as in GetRequest. Default: ids and scores only. */
  columns?: Array<string> | undefined;
  countGroups?: boolean | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  facets?: Array<vicinal_v1_Facet> | undefined;
  /** For each of the queries, as in SearchRequest. */
  filter?: vicinal_v1_Filter | undefined;
  /** For each of the queries, as in SearchRequest. */
  groupBy?: string | undefined;
  /** As in SearchRequest; it counts in the limit of vectors times k. */
  groupSize?: number | undefined;
  /** As in SearchRequest. */
  highlight?: boolean | undefined;
  /** As in SearchRequest. */
  innerRadius?: number | undefined;
  /** Rows to return per query, as in SearchRequest. */
  k?: number | undefined;
  /** Applies to each query, as in SearchRequest. It is added to k in the limit on vectors times k. */
  offset?: number | undefined;
  /** As in SearchRequest, one list for each query. Default: all groups. */
  onlyGroups?: Array<vicinal_v1_GroupKeys> | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  orderBy?: Array<vicinal_v1_Filter> | undefined;
  params?: vicinal_v1_SearchParams | undefined;
  /** Trees, in place of `vectors`; as in SearchRequest. The depths of all stages are at most 1,048,576 together. Higher scores must be nearer in all trees, or in none. */
  queries?: Array<vicinal_v1_Query> | undefined;
  /** As in SearchRequest. */
  radius?: number | undefined;
  /** Only for requests between nodes. */
  round?: string | undefined;
  snippetCharacters?: number | undefined;
  /** This and the following are as in SearchRequest. */
  total?: boolean | undefined;
  /** Which vector column. Default: see `CollectionSpec.default_vector`. */
  vectorColumn?: string | undefined;
  /** 1 to 16,384 vectors. Their number times k is at most 1,048,576. */
  vectors?: vicinal_v1_Vectors | undefined;
};

export type vicinal_v1_SearchBatchResponse = {
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range. There is also a line for each segment whose search did not finish before the deadline, and for each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  nearer?: vicinal_v1_Nearer | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  report?: vicinal_v1_SearchReport | undefined;
  /** One for each query, in their order. */
  results?: Array<vicinal_v1_Hits> | undefined;
  /** Only for answers between nodes. */
  round?: string | undefined;
};

/** How hard to search. Set at most one of the three options. Default: the vector column's `min_recall`, or 0.95 if it declares none. */
export type vicinal_v1_SearchParams = {
  /** Whether an answer may come from the result cache (if the server has one configured). Default: no. */
  allowCached?: boolean | undefined;
  /** Candidates kept by an index, or by the indexes of several segments together; 1 to 65,536. */
  effort?: number | undefined;
  /** Compare with every row. The answer is the first k rows by score and then by id, regardless of segment layout. Paging by `offset` therefore neither repeats nor loses rows, as long as nothing is written. Other searches also order ties by id, but which tied rows end an answer may change when segments change. */
  exact?: boolean | undefined;
  /** Target mean recall; above 0, at most 1. The search ends where checked searches like it have found so much. */
  minRecall?: number | undefined;
};

/** Statistics of a search. */
export type vicinal_v1_SearchReport = {
  /** Distances computed over all segments and queries. */
  distances?: string | undefined;
  /** Time in the engine, without the network, in microseconds. */
  engineUs?: string | undefined;
  /** The reading of far values. In a cluster it is the sum over the nodes, with the trips of the node that took most. Not set without far segments, for an answer from the result cache, and for a caller with a row rule. */
  far?: vicinal_v1_FarWork | undefined;
  /** Whether the answer came from the result cache. */
  fromCache?: boolean | undefined;
  /** The nodes whose replicas were searched. Empty on a server without peers. */
  nodes?: Array<string> | undefined;
  /** Exact count of the rows that pass the filter, or of all rows if there is no filter. */
  passingRows?: string | undefined;
  /** Expected recall of the requested rows. With groups it covers all groups together, and with a cursor all pages so far. Not set if the deadline or damage left rows out, because the recall is then unknown. With an inner radius it is set only if all rows were compared. */
  recall?: vicinal_v1_ExpectedRecall | undefined;
  /** Segments searched by an exact scan. */
  scannedSegments?: number | undefined;
  /** Segments looked at. */
  segments?: number | undefined;
  /** How long the answering node expects a new search to wait for a thread, in microseconds. Clients use it to choose a replica. 0 on a server without peers. */
  waitUs?: number | undefined;
};

export type vicinal_v1_SearchRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Columns to return with each hit, as in GetRequest. Default: ids and scores only. */
  columns?: Array<string> | undefined;
  /** Whether the total and the facets count the groups of `group_by`, and not rows. It implies `total`, and needs feature level 18. */
  countGroups?: boolean | undefined;
  /** Set this to page through the nearest rows, k at a time and to any depth, ordered by score and then by id. Use an empty value for the first page. Then pass the previous page's `next`, with the same collection, vector, filter and radiuses. A cursor stays valid across writes and restarts. A row that exists, passes the filter and keeps its vector throughout appears once. A row whose vector changes appears at its new position, if that is still ahead. Exact searches miss no row; others miss the rows that their index does not find. A page costs as much as a search for all pages up to it, and at most one exact search. Cannot be combined with offset or group_by. A server that computes scores with another instruction set refuses the cursor (INVALID_ARGUMENT), and an upgraded server may refuse it. */
  cursor?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Up to 32. They imply `total`. */
  facets?: Array<vicinal_v1_Facet> | undefined;
  /** Only rows that pass can be found, however few they are. Default, and for a blank text: all rows. */
  filter?: vicinal_v1_Filter | undefined;
  /** Group hits by this bool, integer, timestamp or string column, or by a path into JSON such as `meta.brand`. Nulls form one group, with the arrays and objects of a path. k and offset then count groups, and the answer has the nearest rows of the k nearest groups. A group ranks by its nearest row. Fewer than k groups are returned only if fewer exist. Default: no grouping. */
  groupBy?: string | undefined;
  /** Maximum rows per group; (k + offset) times this is at most 16,384. Default: 1. */
  groupSize?: number | undefined;
  /** Whether hits say where the words of the Text stages stand. Default: no. */
  highlight?: boolean | undefined;
  /** Inner bound on scores. Only rows that score at least this are returned (at most this, if higher is nearer). Nearer rows do not count toward k. Default: no bound. */
  innerRadius?: number | undefined;
  /** Number of rows to return; 1 to 16,384. There is no default. 0 is refused, unless the matches are counted. */
  k?: number | undefined;
  /** Number of nearest rows to skip; k + offset is at most 16,384. Pages by offset are guaranteed to fit together only with `exact`. For other searches use `cursor`. */
  offset?: number | undefined;
  /** With `group_by`: only these groups can be found, at most k + offset of them. Default: all groups. */
  onlyGroups?: vicinal_v1_GroupKeys | undefined;
  options?: vicinal_v1_ReadOptions | undefined;
  /** Orders all matches by up to 32 keys, and then by id. A key is a column, a path such as `meta.year`, or an expression as in Formula, of any scalar type. It ascends, unless it begins with a minus. `score` alone puts the best first. Nulls come last. Strings count with their first 1,024 bytes. With this, `total` or `facets`, a blank Text at the top matches all rows. */
  orderBy?: Array<vicinal_v1_Filter> | undefined;
  params?: vicinal_v1_SearchParams | undefined;
  /** A tree of stages, in place of `vector` and `vector_column`. `filter` holds for all its stages, `params` for those without their own, and `radius` for the top one. `cursor` needs a single stage, and `inner_radius` a dense vector at the top. `only_groups` is refused. */
  query?: vicinal_v1_Query | undefined;
  /** Outer bound on scores. With L2 (squared distances), Hamming and Jaccard, only rows that score below it are returned. With inner product and cosine, only rows that score above it. k still limits their number. Default: no bound. */
  radius?: number | undefined;
  /** Only for requests between nodes. */
  round?: string | undefined;
  /** If above 0, each Highlight has a snippet of about so many characters, at most 65,536. It implies `highlight`. A hit without a word of the search gets the start of its longest text. */
  snippetCharacters?: number | undefined;
  /** Whether `Hits.matches` counts the matches. The matches that a tree does not rank then follow those that it does, so that pages by `offset` go on to the total. This and the following need feature level 16. */
  total?: boolean | undefined;
  /** Exactly one vector, dense or sparse. */
  vector?: vicinal_v1_Vectors | undefined;
  /** Which vector column. Default: see `CollectionSpec.default_vector`. */
  vectorColumn?: string | undefined;
};

export type vicinal_v1_SearchResponse = {
  hits?: vicinal_v1_Hits | undefined;
  /** With `partial_ok`: the rows missing from the answer. One line per damaged segment gives its file, row count and id range. There is also a line for each segment whose search did not finish before the deadline, and for each shard that did not answer. Empty if the answer is complete. */
  missingRows?: Array<string> | undefined;
  nearer?: vicinal_v1_Nearer | undefined;
  /** With `cursor`: the cursor of the next page; empty on the last page. */
  next?: string | undefined;
  /** How far each shard was when it was read; see ReadOptions.session. Empty on a server without peers. */
  readAt?: Array<vicinal_v1_Position> | undefined;
  report?: vicinal_v1_SearchReport | undefined;
  /** Only for answers between nodes. */
  round?: string | undefined;
};

/** Measurements from searching one segment. */
export type vicinal_v1_SegmentAnalysis = {
  /** Vectors compared with the query. */
  distances?: string | undefined;
  /** Keys estimated from codes, where that is counted. */
  estimates?: string | undefined;
  /** Graph vertices whose links were followed. */
  expanded?: string | undefined;
  /** Rows found. */
  found?: string | undefined;
  /** Lists probed. */
  lists?: string | undefined;
  /** Pages of 4 KiB that were read from the disk. */
  pages?: string | undefined;
  /** The thread's name, `search-NODE-THREAD`, where NODE is the NUMA node. If several threads shared the rows, their number, as in `4 threads`. */
  thread?: string | undefined;
  /** Elapsed time, in microseconds. */
  us?: number | undefined;
};

export type vicinal_v1_SegmentDescription = {
  /** Bytes of its files, or in memory while it grows. */
  bytes?: string | undefined;
  deletedRows?: string | undefined;
  /** A hash over the ids and versions of its rows, as 16 hex digits. It is equal on all replicas. Empty for growing segments, and for shards that have never had a second replica. */
  digest?: string | undefined;
  /** Bytes of its pack in the store; 0 for a near segment. They are not part of `bytes`. */
  farBytes?: string | undefined;
  indexes?: Array<vicinal_v1_SegmentIndex> | undefined;
  /** Rows including deleted ones. */
  rows?: string | undefined;
  /** Its number within the shard. */
  segment?: string | undefined;
  shard?: string | undefined;
  state?: vicinal_v1_SegmentState | undefined;
};

/** The index of one column in one segment; scalar columns without one are left out. */
export type vicinal_v1_SegmentIndex = {
  /** The index being built, if any. */
  building?: string | undefined;
  bytes?: string | undefined;
  /** Measured when the index was built: recall@10 by effort. */
  calibration?: Array<vicinal_v1_CalibrationPoint> | undefined;
  column?: string | undefined;
  /** Distinct values or array items of a scalar column; 0 if the index does not know. */
  distinctValues?: string | undefined;
  /** The predictions made when a vector column's index was chosen: the chosen index, then the alternatives, best first. */
  forecasts?: Array<vicinal_v1_IndexForecast> | undefined;
  /** The index in use: `FLAT`, `HNSW m=16 ef_construction=128`, `IVF_PQ …`. For a scalar column: `bitmap`, `sorted`, `inverted`, `trigram` or `none`. */
  index?: string | undefined;
  /** The combined curve of the replayed queries and `calibration`; empty until queries have been replayed. */
  liveCalibration?: Array<vicinal_v1_CalibrationPoint> | undefined;
  /** User queries replayed as exact searches in idle time. Their results also guide searches with a recall target. */
  liveQueries?: number | undefined;
  /** Statistics of the vectors. */
  profile?: vicinal_v1_VectorProfile | undefined;
  /** Progress of the build, 0 to 1. */
  progress?: number | undefined;
  /** Why this index was chosen. The choice is made only when the segment is sealed or merged, or when the declaration changes. */
  reason?: string | undefined;
  /** How the values of a scalar column are spread. */
  spread?: vicinal_v1_ValueSpread | undefined;
};

/** A growing segment is frozen and sealed when it reaches any of these limits. Each shard has its own. Zero means default. */
export type vicinal_v1_SegmentLimits = {
  /** Bytes of writes since the segment began; default 512 MiB. */
  maxBytes?: string | undefined;
  /** Seconds since the segment's first row; default 600. */
  maxIntervalS?: string | undefined;
  /** Rows; 1 to 16,777,216, default 262,144. */
  maxRows?: string | undefined;
};

/** How a search goes through one segment. */
export type vicinal_v1_SegmentPlan = {
  /** Set with `analyze`, except for grouped searches, which visit segments several times. */
  analysis?: vicinal_v1_SegmentAnalysis | undefined;
  /** Whether the filter's result was cached by an earlier search. */
  filterRemembered?: boolean | undefined;
  /** As in SegmentIndex. */
  index?: string | undefined;
  /** The JSON paths of the filter whose rows come from indexes, each after its column: `meta $.year`. */
  indexedPaths?: Array<string> | undefined;
  /** Exact count of the live rows that pass the filter. */
  passingRows?: string | undefined;
  /** Rows that are not deleted. */
  rows?: string | undefined;
  segment?: string | undefined;
  shard?: string | undefined;
  state?: vicinal_v1_SegmentState | undefined;
  /** All candidate plans for the segment. */
  ways?: Array<vicinal_v1_PlanCandidate> | undefined;
};

/** - `SEGMENT_STATE_GROWING`: In memory and accepting rows. It is scanned while small, and then searched by a graph that grows with it. Rows not yet in the graph are scanned. - `SEGMENT_STATE_FROZEN`: Full; being written to its file. - `SEGMENT_STATE_SEALED`: Stored in its file and searched by its index. Until the index is built, it is scanned or searched by temporary lists in memory. */
export type vicinal_v1_SegmentState = "SEGMENT_STATE_UNSPECIFIED" | "SEGMENT_STATE_GROWING" | "SEGMENT_STATE_FROZEN" | "SEGMENT_STATE_SEALED";

export type vicinal_v1_SetAliasRequest = {
  /** Follows the rules for collection names, and must not be the name of a collection. */
  alias?: string | undefined;
  /** The collection's name. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
};

export type vicinal_v1_SetAliasResponse = {
  /** The alias's previous target; empty if it had none. */
  previous?: string | undefined;
};

export type vicinal_v1_SetNotesRequest = {
  /** Name or alias. Default: the notes of the database. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** From GetNotes. */
  notes?: string | undefined;
};

export type vicinal_v1_SetNotesResponse = { [key: string]: never };

/** The rows of a collection in one range of slots. The hash of an id, or of a shard key, gives one of 16,384 slots. */
export type vicinal_v1_ShardDescription = {
  /** Bytes of segment and index files. */
  fileBytes?: string | undefined;
  firstSlot?: number | undefined;
  fullyIndexed?: boolean | undefined;
  /** This slot belongs to it too. */
  lastSlot?: number | undefined;
  /** Bytes of writes that only the log holds, until they are flushed. */
  logBytes?: string | undefined;
  memoryBytes?: string | undefined;
  /** The node whose replica is described; 0 on a server without peers. */
  nodeId?: string | undefined;
  /** Set if it could not be opened or has damaged segments. The figures then lack those rows. */
  problem?: string | undefined;
  /** Counted like the rows of the collection. */
  rows?: string | undefined;
  /** Segments, without empty growing ones. */
  segments?: string | undefined;
  /** Its number, as in positions and segments. No other shard of the server has it. */
  shard?: string | undefined;
  /** While it splits: the number of the shard that takes its upper slots. */
  splitsInto?: string | undefined;
};

/** The nodes that have a shard. The slot of an id is the upper 14 bits of its 64-bit XXH3 hash. An integer is hashed as 8 little-endian bytes, and a string as UTF-8. */
export type vicinal_v1_ShardRoute = {
  firstSlot?: number | undefined;
  /** This slot belongs to it too. */
  lastSlot?: number | undefined;
  /** The node that leads it; 0 if none is known. */
  leader?: string | undefined;
  /** The live nodes whose replicas can answer reads. */
  nodes?: Array<string> | undefined;
  shard?: string | undefined;
};

/** A shard and its replicas. Shard 0 is the catalogue, and belongs to no collection. */
export type vicinal_v1_ShardStatus = {
  /** Set if no replica has told the answering node its rows. `rows` is then 0. */
  areRowsUnknown?: boolean | undefined;
  collection?: string | undefined;
  database?: string | undefined;
  firstSlot?: number | undefined;
  /** Whether enough voters are alive for writes and strong reads. */
  hasMajority?: boolean | undefined;
  /** This slot belongs to it too. */
  lastSlot?: number | undefined;
  /** The node that leads it; 0 if none does. */
  leader?: string | undefined;
  replicas?: Array<vicinal_v1_ReplicaStatus> | undefined;
  rows?: string | undefined;
  shard?: string | undefined;
};

/** A shard that has fewer copies than its collection declares. Broken replicas do not count, nor those on nodes that are removed or have been silent for `cluster.replace_after_s`. */
export type vicinal_v1_Shortage = {
  readers?: number | undefined;
  readersDeclared?: number | undefined;
  shard?: string | undefined;
  voters?: number | undefined;
  /** The collection's `replicas`, or its default for this many nodes. */
  votersDeclared?: number | undefined;
};

/** A node that did not answer within a second. */
export type vicinal_v1_SilentNode = {
  nodeId?: string | undefined;
  reason?: string | undefined;
};

/** A request to another node. */
export type vicinal_v1_SlowAttempt = {
  isHedge?: boolean | undefined;
  nodeId?: string | undefined;
  /** `answered`, `refused`, `unreached` or `dropped`. */
  outcome?: string | undefined;
  /** The phases on that node. */
  phases?: Array<vicinal_v1_PhaseTime> | undefined;
  /** The plan on that node, if it took more than a tenth of `slow.threshold_ms` there. */
  plan?: Array<vicinal_v1_SlowSegment> | undefined;
  tookUs?: string | undefined;
};

/** A request that took longer than `slow.threshold_ms`, or ten times its predicted cost. It holds no value of the request or of its answer. */
export type vicinal_v1_SlowEntry = {
  /** The parts that other nodes were asked for. */
  attempts?: Array<vicinal_v1_SlowAttempt> | undefined;
  caller?: string | undefined;
  /** The gRPC code, as `OK`. */
  code?: string | undefined;
  collection?: string | undefined;
  database?: string | undefined;
  /** The distances that a search computed, and the pages that it read from disk. */
  distances?: string | undefined;
  /** The filter, with `?` for each value. */
  filter?: string | undefined;
  /** Queries of a search, or rows written or returned. */
  items?: string | undefined;
  /** The node that took the request. */
  nodeId?: string | undefined;
  pages?: string | undefined;
  phases?: Array<vicinal_v1_PhaseTime> | undefined;
  /** A search's costliest segments on this node, as they were planned. */
  plan?: Array<vicinal_v1_SlowSegment> | undefined;
  /** The cost that the planner predicted; 0 if it was not asked. */
  predictedUs?: string | undefined;
  requestBytes?: string | undefined;
  /** As in the header `x-request-id`, the logs and the audit log. */
  requestId?: string | undefined;
  rpc?: string | undefined;
  startUnixUs?: string | undefined;
  tookUs?: string | undefined;
  /** The id of its trace, if one was made or the caller gave one. */
  traceId?: string | undefined;
};

export type vicinal_v1_SlowRequest = {
  /** The most entries to return; 0 for 1,000, which is what a node keeps. */
  limit?: number | undefined;
  /** The only node to ask; 0 for all. */
  nodeId?: string | undefined;
};

export type vicinal_v1_SlowResponse = {
  /** Newest first. */
  entries?: Array<vicinal_v1_SlowEntry> | undefined;
  silent?: Array<vicinal_v1_SilentNode> | undefined;
};

/** How a search goes through one segment. */
export type vicinal_v1_SlowSegment = {
  /** The kind of its index. */
  index?: string | undefined;
  rows?: string | undefined;
  segmentId?: string | undefined;
  shard?: string | undefined;
  /** The thread time that it took; 0 if a GPU, the store or a shared scan did the work. */
  tookUs?: string | undefined;
  /** The way that is taken, then the two next best. */
  ways?: Array<vicinal_v1_SlowWay> | undefined;
};

export type vicinal_v1_SlowWay = {
  predictedUs?: number | undefined;
  way?: string | undefined;
};

export type vicinal_v1_Snapshot = {
  /** Whether it holds users, keys and roles. */
  access?: boolean | undefined;
  collections?: Array<vicinal_v1_SnapshotCollection> | undefined;
  /** Microseconds since 1970-01-01 UTC. */
  createdUs?: string | undefined;
  /** If the snapshot cannot be read, the reason. The other details are then empty. */
  damage?: string | undefined;
  /** Generated by the server from the time and a random number: `20261121T140000Z-1a2b3c4d`. */
  id?: string | undefined;
  label?: string | undefined;
  /** Whether the schedule took it, and will delete it. */
  scheduled?: boolean | undefined;
  /** The version of the server that made it. */
  serverVersion?: string | undefined;
  writtenBytes?: string | undefined;
  /** The amount written to the store for this snapshot. Set only by CreateSnapshot. */
  writtenFiles?: string | undefined;
};

export type vicinal_v1_SnapshotCollection = {
  /** The aliases that pointed at it. */
  aliases?: Array<string> | undefined;
  bytes?: string | undefined;
  collection?: string | undefined;
  /** The original's feed of changes goes on from exactly these rows with this cursor. Empty if the snapshot has none. */
  cursor?: string | undefined;
  database?: string | undefined;
  files?: string | undefined;
  rows?: string | undefined;
  /** A restore makes as many. */
  shards?: number | undefined;
};

export type vicinal_v1_SnapshotProgress = {
  /** Bytes of the snapshot processed so far, including those the store already had. */
  bytes?: string | undefined;
  /** 0 until it is known. */
  bytesTotal?: string | undefined;
  files?: string | undefined;
  filesTotal?: string | undefined;
};

/** A collection's disk use, and how much of it will be reclaimed. */
export type vicinal_v1_Space = {
  /** Bytes of segment and index files that belong to deleted rows and dropped columns. */
  deletedBytes?: string | undefined;
  /** Bytes of segment and index files that belong to live rows. */
  liveBytes?: string | undefined;
  /** Merges that wait: for their turn, for memory, or for deletions to be flushed. */
  mergesQueued?: string | undefined;
  /** Segment merges in progress. */
  mergesRunning?: string | undefined;
  /** A description of how much space will be reclaimed, and when. */
  outlook?: string | undefined;
  /** Bytes of removed files that searches still read. */
  removalBytes?: string | undefined;
};

/** A column of sparse vectors. Their score is the inner product. */
export type vicinal_v1_SparseColumn = {
  /** F32, or F16 to round the values. Default: F32. */
  element?: vicinal_v1_ElementType | undefined;
  /** Like the name of any column. */
  name?: string | undefined;
  /** Whether rows may have no vector here. Default: no. */
  nullable?: boolean | undefined;
};

/** All sparse columns of a collection. */
export type vicinal_v1_SparseColumns = {
  columns?: Array<vicinal_v1_SparseColumn> | undefined;
};

/** Sparse vectors: row i takes the next `lengths[i]` indexes and values. Indexes may come in any order, and ascend in answers. Zeros are dropped, and a repeated index is refused. */
export type vicinal_v1_SparseVectors = {
  indexes?: Array<number> | undefined;
  /** One for each row, at most 16,384; 0 for a null row. */
  lengths?: Array<number> | undefined;
  /** Finite numbers only. */
  values?: Array<number> | undefined;
};

/** How one stage of a tree is run. */
export type vicinal_v1_StagePlan = {
  /** Rows that it hands up at most. */
  depth?: number | undefined;
  found?: string | undefined;
  /** The names of its inputs. */
  inputs?: Array<string> | undefined;
  /** `nearest`, `sparse`, `text`, `recommend`, `fuse`, `formula`, `diverse`, `rerank` or `order`. */
  kind?: string | undefined;
  meanLength?: number | undefined;
  name?: string | undefined;
  /** The time of the chosen ways, in microseconds. */
  predictedUs?: number | undefined;
  /** Text: the rows that count in the statistics, and their mean length in words. */
  scopeRows?: string | undefined;
  /** The segments with rows that pass. A stage with inputs has them only if the search is run. Empty for a caller with a row rule. */
  segments?: Array<vicinal_v1_StageSegment> | undefined;
  /** Its column, its text index, its method of fusion, or its formula. */
  target?: string | undefined;
  /** If the search is run: the time of the slowest node in microseconds, and the rows handed up. */
  us?: number | undefined;
  weight?: number | undefined;
  /** With `why`. */
  why?: vicinal_v1_StageVerdict | undefined;
  /** Text: the different words of the query. */
  words?: Array<vicinal_v1_WordPlan> | undefined;
};

/** What one stage made of each hit. */
export type vicinal_v1_StageScores = {
  name?: string | undefined;
  /** One for each hit, from 1; 0 if the stage did not hand the row up. */
  ranks?: Array<number> | undefined;
  /** One for each hit; 0 where the rank is 0. */
  scores?: Array<number> | undefined;
};

/** How a stage goes through one segment. */
export type vicinal_v1_StageSegment = {
  /** If the search is run: blocks of 128 rows in the lists of words or sparse indexes. */
  blocksRead?: string | undefined;
  blocksSkipped?: string | undefined;
  /** With the way `CANDIDATES`: the rows that get their exact score, and the recall that is expected. */
  candidates?: string | undefined;
  passingRows?: string | undefined;
  recall?: number | undefined;
  /** Rows that are not deleted, and those that pass the stage's filters. */
  rows?: string | undefined;
  segment?: string | undefined;
  shard?: string | undefined;
  /** The chosen way comes first. */
  ways?: Array<vicinal_v1_StageWay> | undefined;
};

export type vicinal_v1_StageTerm = {
  name?: string | undefined;
  /** Not set for null. */
  value?: number | undefined;
};

/** How a stage treats one row. */
export type vicinal_v1_StageVerdict = {
  /** From 1; 0 if the stage did not hand the row up. */
  rank?: number | undefined;
  /** If the rank is 0: why, as a sentence. */
  reason?: string | undefined;
  /** Not set if the stage cannot score the row. */
  score?: number | undefined;
  /** What the score is made of. Formula: the scores and the columns of numbers that it reads. Diverse: `relevance`, and the greatest `similarity` to a row before it. */
  terms?: Array<vicinal_v1_StageTerm> | undefined;
};

export type vicinal_v1_StageWay = {
  predictedUs?: number | undefined;
  /** `MAXSCORE`, `ALL_LISTS`, `SURVIVORS` or `PRUNED`; for dense vectors, a PlanWay without its prefix. */
  way?: string | undefined;
};

/** The copy of one collection. */
export type vicinal_v1_StandbyCopy = {
  /** The number of the copy. */
  collectionId?: number | undefined;
  /** The copy has all changes up to here. Empty while all rows are compared. */
  cursor?: string | undefined;
  /** Whether it has caught up once. */
  hasCaughtUp?: boolean | undefined;
  /** It has every write before this time. */
  inStepUs?: string | undefined;
  /** The mark of the original's `Lineage`. 0 if it is not known. */
  lineage?: string | undefined;
  /** The original, as `database/name`. Empty if it was dropped. */
  name?: string | undefined;
  /** Whether an erasure of the primary is not done in it. */
  owesErasure?: boolean | undefined;
  /** The number of the original. */
  sourceId?: number | undefined;
};

/** How far a standby is, by the clock of its sync. */
export type vicinal_v1_StandbyProgress = {
  copies?: Array<vicinal_v1_StandbyCopy> | undefined;
  /** What the sync cannot do now. */
  failures?: Array<string> | undefined;
  /** When the primary's collections were last listed. */
  listedUs?: string | undefined;
  /** What the primary has, and of which there is no copy. */
  missing?: Array<string> | undefined;
};

/** Without the right manage on all that it covers, it lacks addresses, names and `progress`. */
export type vicinal_v1_StandbyRole = {
  /** Empty if it covers all databases. */
  database?: string | undefined;
  /** Whether users, keys and roles are copied too. */
  hasAccess?: boolean | undefined;
  /** The whole copies have every write that was acknowledged before this time. 0 if it is not known. */
  inStepUs?: string | undefined;
  /** Whether that one has got all its writes, and may have been promoted. */
  isHandedOver?: boolean | undefined;
  /** Whether every collection of the primary has a whole copy. */
  isWhole?: boolean | undefined;
  /** The collections that follow no original, as `database/name`. It leaves out those made after a promotion. */
  kept?: Array<string> | undefined;
  /** The time from then until now, or until the promotion. */
  lagUs?: string | undefined;
  /** The process that may write it. */
  owner?: string | undefined;
  /** What has none. */
  partial?: Array<string> | undefined;
  progress?: vicinal_v1_StandbyProgress | undefined;
  /** When it became a primary. 0 while it is a standby. */
  promotedUs?: string | undefined;
  /** The time of that one's last report. 0 if it has said that it stops. */
  reportedUs?: string | undefined;
  /** The primary's addresses, as the sync has them. */
  source?: string | undefined;
  /** The id of the primary's cluster. Empty from a demotion until a sync begins. */
  sourceId?: string | undefined;
  /** If a switch-over has demoted it: the id of the cluster that takes over. */
  successorId?: string | undefined;
  /** The copies that may have rows which the primary has erased. */
  unerased?: Array<string> | undefined;
  /** Whether it began by a demotion. */
  wasDemoted?: boolean | undefined;
};

export type vicinal_v1_StartTrialRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** A vector column. */
  column?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** The index to try. Omitted parameters are treated as in a declaration. */
  index?: vicinal_v1_IndexSpec | undefined;
  /** The recall that the index must reach, above 0 and at most 1. Default: 0.95. */
  minRecall?: number | undefined;
};

export type vicinal_v1_StartTrialResponse = { [key: string]: never };

export type vicinal_v1_StatsRequest = { [key: string]: never };

export type vicinal_v1_StatsResponse = {
  /** In a cluster, the figures of one replica of each shard; this node's own where it has one. */
  collections?: Array<vicinal_v1_CollectionStats> | undefined;
  /** Open gRPC connections, including this request's. */
  connections?: string | undefined;
  /** User and system CPU time that the process has used, in microseconds. */
  cpuUs?: string | undefined;
  /** Look-ups of the rows that pass a filter in a segment. */
  filterCache?: vicinal_v1_LevelWork | undefined;
  /** The GPUs that searches use. */
  gpus?: Array<vicinal_v1_Gpu> | undefined;
  /** The instruction set of the distance kernels: `avx512`, `avx2`, `scalar`. */
  isa?: string | undefined;
  log?: vicinal_v1_LogStats | undefined;
  memory?: vicinal_v1_MemoryStats | undefined;
  /** The NUMA nodes of the cores that search threads may use. */
  numaNodes?: Array<vicinal_v1_NumaNode> | undefined;
  /** Look-ups of answers. Not set on a node without a result cache. */
  resultCache?: vicinal_v1_LevelWork | undefined;
  /** Not set on a node without a store. */
  tiers?: vicinal_v1_TierStats | undefined;
  uptimeS?: string | undefined;
  /** The server's version, as `MAJOR.MINOR.PATCH`. */
  version?: string | undefined;
};

export type vicinal_v1_StatusRequest = { [key: string]: never };

export type vicinal_v1_StatusResponse = {
  /** The faults between nodes that run. A cluster with any is not whole. */
  brokenLinks?: Array<vicinal_v1_BrokenLink> | undefined;
  /** Equal on all nodes of a cluster. */
  clusterId?: string | undefined;
  /** Whether every shard has a leader and all the replicas that the nodes allow, and nothing moves. */
  isWhole?: boolean | undefined;
  level?: vicinal_v1_FeatureLevel | undefined;
  moves?: Array<vicinal_v1_MoveStatus> | undefined;
  /** The node that answers. */
  nodeId?: string | undefined;
  /** All nodes, by number. */
  nodes?: Array<vicinal_v1_ClusterNode> | undefined;
  /** The catalogue first. */
  shards?: Array<vicinal_v1_ShardStatus> | undefined;
  /** A whole cluster has these too, if it has too few nodes. */
  shortages?: Array<vicinal_v1_Shortage> | undefined;
  /** Set if the last sweep of the store was skipped: the reason. Garbage stays until one succeeds. */
  skippedSweep?: string | undefined;
  /** Set while the answering node takes the store to be away: the reason. */
  storeFailure?: string | undefined;
};

/** Words that make no hit alone, that `all_words` does not need, and that are not marked. */
export type vicinal_v1_StopWords = {
  /** The language whose usual stop words these are, such as `english`. Default: none. */
  language?: string | undefined;
  /** Further ones. */
  words?: Array<string> | undefined;
};

/** String ids. */
export type vicinal_v1_StringIds = {
  values?: Array<string> | undefined;
};

/** UTF-8, at most 4 MiB each. */
export type vicinal_v1_StringValues = {
  values?: Array<string> | undefined;
};

/** Words or phrases that stand for each other. */
export type vicinal_v1_Synonym = {
  /** They find these too, but these do not find them. */
  also?: Array<string> | undefined;
  /** Each finds the others. */
  words?: Array<string> | undefined;
};

/** All synonyms of a text index. */
export type vicinal_v1_Synonyms = {
  entries?: Array<vicinal_v1_Synonym> | undefined;
};

/** What a node works on at one moment. */
export type vicinal_v1_Tasks = {
  jobs?: Array<vicinal_v1_Jobs> | undefined;
  queues?: Array<vicinal_v1_Queue> | undefined;
  /** Requests in flight, oldest first. */
  requests?: Array<vicinal_v1_RequestInFlight> | undefined;
  threads?: Array<vicinal_v1_Thread> | undefined;
};

/** The rows with one value of the shard key. */
export type vicinal_v1_Tenant = {
  /** The bytes of its vectors and other values, estimated from the mean row of each segment. */
  bytes?: string | undefined;
  key?: vicinal_v1_Value | undefined;
  rows?: string | undefined;
  /** The shard that holds it. */
  shard?: string | undefined;
};

/** Ranks rows by BM25. Higher is nearer. A score depends only on the rows that the caller can see. */
export type vicinal_v1_Text = {
  /** Whether a row needs all words. Default: no. */
  allWords?: boolean | undefined;
  /** Default: see `TextIndexes.default_text`. */
  index?: string | undefined;
  /** The share of the different words that a row needs, 0 to 100, rounded down. The greater of this and `min_words` holds. It needs feature level 16. */
  minPercent?: number | undefined;
  /** How many of the different words a row needs. More than there are means all. Default: 1. */
  minWords?: number | undefined;
  /** Whether a word at the very end of the text is a prefix, as while somebody types. Default: no. */
  prefix?: boolean | undefined;
  /** Only these rows are found, and only they count in the statistics. Default: all rows. */
  scope?: vicinal_v1_Filter | undefined;
  /** Whether the text may have `"a phrase"`, `"a phrase"~2`, `+must`, `-not`, `prefix*`, `column:word`, `OR`, `AND`, `NOT` and brackets. Default: no. */
  syntax?: boolean | undefined;
  /** At most 64 KiB and 1,024 different words. No character is an error. */
  text?: string | undefined;
  /** Whether a word of 5 letters may differ by one edit, and one of 9 letters by two. At most 128 such words. The words that one stands for count as one word, and the typed one most. Default: no. */
  typos?: boolean | undefined;
};

/** A column of strings, or of arrays of strings. */
export type vicinal_v1_TextColumn = {
  name?: string | undefined;
  /** How often each of its words counts, 1 to 16. Default: 1. */
  weight?: number | undefined;
};

/** An index of the words in some columns. Only `k1`, `b`, `stop_words` and `synonyms` can change. */
export type vicinal_v1_TextIndex = {
  /** `fold` or `keep`, for accents and other marks that people leave out. Default: `fold`. */
  accents?: string | undefined;
  /** BM25: how much a row's length counts, 0 to 1. Default: 0.75. */
  b?: number | undefined;
  /** 1 to 16. */
  columns?: Array<vicinal_v1_TextColumn> | undefined;
  /** BM25: how much the repeats of a word count. Default: 1.2. */
  k1?: number | undefined;
  /** The language whose stems are taken, such as `english`. Default: `none`, which does not stem. */
  language?: string | undefined;
  /** Like the name of a column, which it may share. */
  name?: string | undefined;
  /** Whether phrases can be searched. Default: yes. */
  positions?: boolean | undefined;
  /** `words`; `code`, which also cuts `camelCase` and keeps `snake_case` whole; or `products`, which finds `MT-1023` by its parts and as a whole. Default: `words`. */
  split?: string | undefined;
  /** They apply to queries only, and have at most 256 KiB together. */
  stopWords?: vicinal_v1_StopWords | undefined;
  /** Up to 16 signs that count as letters, such as `+#`. This, `products` and the following need feature level 16. A declaration that leaves one of these three out keeps its value. */
  symbols?: string | undefined;
  synonyms?: vicinal_v1_Synonyms | undefined;
};

/** All text indexes of a collection. */
export type vicinal_v1_TextIndexes = {
  /** The index of searches that name none. Default: the first. */
  defaultText?: string | undefined;
  /** At most 16. */
  indexes?: Array<vicinal_v1_TextIndex> | undefined;
};

export type vicinal_v1_Thread = {
  cpuUs?: string | undefined;
  name?: string | undefined;
  /** The system's letter: `R` runs, `S` sleeps, `D` waits for a disk. */
  state?: string | undefined;
};

/** Where a collection's sealed vectors live. - `TIER_UNSPECIFIED`: The server's `tiering.tier` for a new collection, and no change for an existing one. - `TIER_NEAR`: On the disk of each replica. - `TIER_FAR`: In the server's store, behind caches in memory and on SSD. Replicas share this one copy, so it is as safe as the store. Ids and the columns without `far` stay on the disks. */
export type vicinal_v1_Tier = "TIER_UNSPECIFIED" | "TIER_NEAR" | "TIER_FAR";

/** The state of a node's store and its caches, and their work since the node started. */
export type vicinal_v1_TierStats = {
  /** Pieces from L2 or the store that failed their checksum. */
  damagedPieces?: string | undefined;
  /** Set while the store is away: the reason. */
  failure?: string | undefined;
  /** Bytes that L1 holds. */
  l1Bytes?: string | undefined;
  l1CapacityBytes?: string | undefined;
  /** Bytes that the files of L2 take. */
  l2Bytes?: string | undefined;
  /** 0 while L2 is not open. */
  l2CapacityBytes?: string | undefined;
  /** Pieces that were not written to L2, because too much was queued. */
  l2DroppedWrites?: string | undefined;
  lz4?: vicinal_v1_CodecWork | undefined;
  /** The reads of searches, other requests and merges. */
  reads?: vicinal_v1_FarWork | undefined;
  /** Objects that this node's sweeps have removed. */
  removedObjects?: string | undefined;
  /** Bytes of packs that this node has uploaded. */
  uploadedBytes?: string | undefined;
  /** Bytes that warm-up has loaded. */
  warmedBytes?: string | undefined;
  /** The part of them whose lists were read within an hour. */
  warmedReadBytes?: string | undefined;
  zstd?: vicinal_v1_CodecWork | undefined;
};

/** The parts of a declaration that say what is far. */
export type vicinal_v1_Tiering = {
  farAboveBytes?: string | undefined;
  /** The names of the scalar columns with `far`. */
  farColumns?: Array<string> | undefined;
  tier?: vicinal_v1_Tier | undefined;
};

/** A unit of time. Weeks begin on Monday. */
export type vicinal_v1_TimeUnit = "TIME_UNIT_UNSPECIFIED" | "TIME_UNIT_SECOND" | "TIME_UNIT_MINUTE" | "TIME_UNIT_HOUR" | "TIME_UNIT_DAY" | "TIME_UNIT_WEEK" | "TIME_UNIT_MONTH" | "TIME_UNIT_QUARTER" | "TIME_UNIT_YEAR";

export type vicinal_v1_Trial = {
  /** Segments whose new index has been built. */
  builtSegments?: number | undefined;
  column?: string | undefined;
  failure?: string | undefined;
  index?: vicinal_v1_IndexSpec | undefined;
  /** Neighbours per query: the number most users asked for, clamped to between 10 and 100. */
  k?: number | undefined;
  /** Set once the queries have been replayed. */
  live?: vicinal_v1_TrialFigures | undefined;
  /** Queries made from rows, if there were fewer than 64 user queries. */
  madeQueries?: number | undefined;
  /** Progress of the current build, 0 to 1. */
  progress?: number | undefined;
  /** User queries replayed, including those with frequently used filters. */
  recordedQueries?: number | undefined;
  /** Rows in the trial's segments. */
  rows?: string | undefined;
  /** Segments in the trial: enough of the largest sealed ones to cover half of all sealed rows, but at most four. */
  segments?: number | undefined;
  state?: vicinal_v1_TrialState | undefined;
  tried?: vicinal_v1_TrialFigures | undefined;
};

/** Measurements of an index over the trial's segments, at the smallest effort that reaches `min_recall`. */
export type vicinal_v1_TrialFigures = {
  /** Bytes of vectors and index. */
  bytes?: string | undefined;
  /** The index of the largest segment, such as `HNSW m=16 ef_construction=128`. */
  index?: string | undefined;
  /** The same for a recall below 0.5. */
  lostShare?: number | undefined;
  /** The share of a segment's answers whose recall is below 0.8. Not set by older servers. */
  poorShare?: number | undefined;
  /** Microseconds per query to search the trial's segments one after another on one thread. */
  queryUs?: number | undefined;
  /** The fraction of the true neighbours that it found. */
  recall?: number | undefined;
};

/** - `TRIAL_STATE_BUILDING`: The index is being built beside the live one. - `TRIAL_STATE_REPLAYING`: Queries are being replayed on both indexes. - `TRIAL_STATE_WON`: The new index is declared; segments that lack it get it in the background. - `TRIAL_STATE_LOST`: The live index is as good, or the new one's recall is too low. Nothing changed. - `TRIAL_STATE_FAILED`: The trial was cancelled, or `failure` says what went wrong. Nothing changed unless that message says so. */
export type vicinal_v1_TrialState = "TRIAL_STATE_UNSPECIFIED" | "TRIAL_STATE_BUILDING" | "TRIAL_STATE_REPLAYING" | "TRIAL_STATE_WON" | "TRIAL_STATE_LOST" | "TRIAL_STATE_FAILED";

/** Row expiry: each row expires at the time stored in one of its columns. */
export type vicinal_v1_Ttl = {
  /** The name of a timestamp column. A row expires at that time, rounded up to a whole second. From then on no search, read or write finds it, and an hour later it is deleted. A row whose time is null does not expire. */
  column?: string | undefined;
};

/** It takes one of `positions`, `since_us` and `ago_us`. */
export type vicinal_v1_UndoRequest = {
  /** The same, as a time before now by the server's clock. */
  agoUs?: string | undefined;
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Only count. */
  dryRun?: boolean | undefined;
  /** Only rows that pass, before or after the writes. */
  filter?: vicinal_v1_Filter | undefined;
  /** With a shard key: only the rows of this tenant. */
  key?: vicinal_v1_Value | undefined;
  /** The writes to take back, as their answers name them. */
  positions?: Array<vicinal_v1_Position> | undefined;
  /** Take back all writes after this moment. */
  sinceUs?: string | undefined;
};

export type vicinal_v1_UndoResponse = {
  /** A moment just before them. */
  beganUs?: string | undefined;
  /** The writes that it made. They can be undone in turn. */
  positions?: Array<vicinal_v1_Position> | undefined;
  /** New rows that were deleted. */
  removed?: string | undefined;
  /** Rows that were written again. */
  restored?: string | undefined;
  /** Rows that were left alone, because another write has changed them since. */
  skipped?: string | undefined;
  /** What it has left out, such as rows that were erased. */
  warnings?: Array<string> | undefined;
};

/** Fields that are left out stay as they are. */
export type vicinal_v1_UpdateKeyRequest = {
  claims?: vicinal_v1_ClaimMap | undefined;
  /** Seconds from now until the key expires. 0: never. */
  lifetimeS?: string | undefined;
  limits?: vicinal_v1_KeyLimits | undefined;
  name?: string | undefined;
  roles?: vicinal_v1_NameList | undefined;
};

export type vicinal_v1_UpdateKeyResponse = {
  /** As in CreateUserResponse. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_UpdateRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** At least one scalar or vector column. */
  columns?: Array<vicinal_v1_ColumnValues> | undefined;
  /** With `in_parts`: the `next` of the answer before. A call that is repeated with the same cursor gets the outcome of its first attempt, whatever its `request_id`. */
  cursor?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Without `ids`: updates all rows that pass when the write is applied. Every column has one value, which all rows get. If more rows of a shard pass than one update allows, the call fails with RESOURCE_EXHAUSTED and changes nothing in that shard, unless you set `in_parts`. With `ids`: updates only the listed rows that pass. */
  filter?: vicinal_v1_Filter | undefined;
  /** 1 to 65,536 ids, or none to select by `filter`. Every column has one value per id. Long vectors lower the limit: the updated rows may hold at most 192 MiB of vectors, changed or not. */
  ids?: vicinal_v1_Ids | undefined;
  /** With `filter` and without `ids`: updates any number of rows, a part in each call. Repeat the call with the answer's `next` as `cursor` until that is empty. The first call changes nothing. Every row that passes from the first call to the last is updated, but not all at once. `now()` is the time of the first call. A release without it updates at once. */
  inParts?: boolean | undefined;
  /** With a shard key: the tenant of the ids. It is required unless the caller's row rule fixes it. */
  key?: vicinal_v1_Value | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  /** One for each id, as in UpsertRequest. */
  versions?: Array<string> | undefined;
};

export type vicinal_v1_UpdateResponse = {
  copies?: vicinal_v1_Copies | undefined;
  /** Zero-based indexes of the ids whose rows do not exist, do not pass the filter or have another version. */
  missing?: Array<number> | undefined;
  /** With `in_parts`: the cursor of the next part. Empty after the last. The other fields are of this part. */
  next?: string | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
  /** Rows updated. */
  updated?: string | undefined;
};

/** Fields that are left out stay as they are. */
export type vicinal_v1_UpdateUserRequest = {
  certificateNames?: vicinal_v1_NameList | undefined;
  claims?: vicinal_v1_ClaimMap | undefined;
  name?: string | undefined;
  /** An empty password removes it. */
  password?: string | undefined;
  roles?: vicinal_v1_NameList | undefined;
};

export type vicinal_v1_UpdateUserResponse = {
  /** As in CreateUserResponse. */
  warnings?: Array<string> | undefined;
};

export type vicinal_v1_UpgradeRequest = { [key: string]: never };

export type vicinal_v1_UpgradeResponse = {
  level?: vicinal_v1_FeatureLevel | undefined;
  /** The level that was in force when the request arrived. */
  previous?: number | undefined;
};

export type vicinal_v1_UpsertRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** An existing row is replaced only if it passes this filter when the write is applied, for example `version = {expected}`. Rows with new ids are not checked. Default: any row is replaced. */
  condition?: vicinal_v1_Filter | undefined;
  /** Default: `default`. */
  database?: string | undefined;
  /** Skip rows whose ids are new. Default: they are inserted. */
  existingOnly?: boolean | undefined;
  options?: vicinal_v1_WriteOptions | undefined;
  /** The same write deletes the other rows that pass this filter, such as the old chunks of a document. No reader of a shard sees both. It does not go with the three fields above, and needs feature level 16. */
  replace?: vicinal_v1_Filter | undefined;
  rows?: vicinal_v1_RowBatch | undefined;
  /** One for each row, from `GetResponse.versions`. A row is written only if it still has that version. The empty text expects that there is no row. It needs feature level 15. */
  versions?: Array<string> | undefined;
};

export type vicinal_v1_UpsertResponse = {
  copies?: vicinal_v1_Copies | undefined;
  /** With `replace`: the other rows that were deleted. */
  deleted?: string | undefined;
  /** Rows that were new. */
  inserted?: string | undefined;
  /** Zero-based batch indexes of the rows skipped because of `condition`, `existing_only` or `versions`. */
  leftOut?: Array<number> | undefined;
  positions?: Array<vicinal_v1_Position> | undefined;
  /** Rows that replaced an existing row. */
  replaced?: string | undefined;
};

export type vicinal_v1_User = {
  /** A client certificate with one of these subject alternative names is this user. */
  certificateNames?: Array<string> | undefined;
  /** The claim `tenant` is the parameter `{claim_tenant}` of row rules. */
  claims?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  hasPassword?: boolean | undefined;
  name?: string | undefined;
  roles?: Array<string> | undefined;
};

/** One value. The column determines its type. */
export type vicinal_v1_Value = {
  boolValue?: boolean | undefined;
  /** For float columns; rounded for FLOAT32. */
  doubleValue?: number | undefined;
  /** For integer columns and timestamps (microseconds since 1970-01-01 UTC). Also accepted for float columns. */
  intValue?: string | undefined;
  listValue?: vicinal_v1_ValueList | undefined;
  /** For strings, and for JSON documents as text. */
  stringValue?: string | undefined;
};

/** The items of an array. */
export type vicinal_v1_ValueList = {
  /** At most 4,096, none of them a list. */
  values?: Array<vicinal_v1_Value> | undefined;
};

/** The distribution of a scalar column's values in a segment, including deleted rows. Values are formatted for display, and long ones are truncated. */
export type vicinal_v1_ValueSpread = {
  /** The most common values, for bitmap indexes. */
  common?: Array<vicinal_v1_CommonValue> | undefined;
  /** Rows without a value. */
  nulls?: string | undefined;
  /** Five values: the minimum, the three quartiles and the maximum. Empty for indexes that keep no order. */
  quarters?: Array<string> | undefined;
};

/** A column of vectors. */
export type vicinal_v1_VectorColumn = {
  /** Whether an apply may change the metric. The column then keeps vectors exactly as given, also under COSINE, where no search finds a vector of zeros. Its vectors stay near. This is fixed when the column is made. Default: no; an apply that leaves it out keeps its value. */
  anyMetric?: boolean | undefined;
  /** 1 to 32,768; a multiple of 8 for BINARY. With `embed` it may be 0: the model is then asked. */
  dimension?: number | undefined;
  /** Default: F32. */
  element?: vicinal_v1_ElementType | undefined;
  /** Default: none; an apply that leaves it out keeps its value, and an empty one takes it away. */
  embed?: vicinal_v1_Embedding | undefined;
  /** Default: AUTO. */
  index?: vicinal_v1_IndexSpec | undefined;
  /** HAMMING and JACCARD go with BINARY and nothing else; COSINE with float elements. */
  metric?: vicinal_v1_Metric | undefined;
  /** 1 to 128 bytes of a-z A-Z 0-9 _ - . ; not `id`. */
  name?: string | undefined;
  /** Whether rows may have no vector here. A search of this column does not find such rows. At most 6 vector columns of a collection. It can be turned on later, but not off. Default: no. */
  nullable?: boolean | undefined;
};

/** Statistics of a segment's vectors, from a sample of at most 4,096 rows. Distances are Euclidean, between the vectors as stored. */
export type vicinal_v1_VectorProfile = {
  /** 0.5 for independent dimensions, near 1 for dense clusters; 0 if unknown. */
  clustering?: number | undefined;
  /** The quantization errors of codes, as fractions of the squared length around the mean. Not set for binary vectors. */
  codeErrors?: vicinal_v1_CodeErrors | undefined;
  /** The mean distance divided by the mean distance to the nearest row; 0 if unknown. */
  contrast?: number | undefined;
  /** The root of the mean squared correlation of two dimensions. */
  correlation?: number | undefined;
  /** The fraction of sampled rows that equal another sampled row. */
  duplicates?: number | undefined;
  /** The number of uncorrelated dimensions that would have the same spread. */
  effectiveDims?: number | undefined;
  /** The exponent with which the number of rows around a row grows with distance; 0 if unknown. */
  intrinsicDim?: number | undefined;
  /** The mean length. */
  norm?: number | undefined;
  sampled?: number | undefined;
  /** The fraction of elements that are zero. */
  zeros?: number | undefined;
};

/** Vectors, one row after another; rows × dimension elements in one of two forms. */
export type vicinal_v1_Vectors = {
  /** The type of the elements in `packed`. Default: the column's type. F32 is also accepted for F16 and BF16 columns, and is rounded. Any other type must match the column. */
  element?: vicinal_v1_ElementType | undefined;
  /** Elements as floats, for every element type except BINARY. For I8 and U8 they must be whole numbers in range. */
  floats?: vicinal_v1_FloatValues | undefined;
  /** For columns with several vectors a row. */
  multi?: vicinal_v1_MultiVectors | undefined;
  /** Little-endian elements of the type `element`, without any gaps: the fast form. rows × (bytes of one vector). */
  packed?: string | undefined;
  /** For sparse columns. */
  sparse?: vicinal_v1_SparseVectors | undefined;
};

/** What one replica has found. */
export type vicinal_v1_VerifiedReplica = {
  bytes?: string | undefined;
  /** The files that were read, and their size. */
  files?: string | undefined;
  nodeId?: string | undefined;
  /** Each damage with what was done about it, or why the replica was not checked. Empty if all is well. */
  problems?: Array<string> | undefined;
  shard?: string | undefined;
  /** Live rows that no walk of their graph can reach. */
  unreachableRows?: string | undefined;
};

export type vicinal_v1_VerifiedSnapshot = {
  bytes?: string | undefined;
  /** The damaged files; empty if the snapshot is intact. */
  damaged?: Array<vicinal_v1_DamagedFile> | undefined;
  files?: string | undefined;
};

export type vicinal_v1_VerifyCollectionRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_VerifyCollectionResponse = {
  /** By shard and node. */
  replicas?: Array<vicinal_v1_VerifiedReplica> | undefined;
};

export type vicinal_v1_VerifySnapshotRequest = {
  snapshot?: string | undefined;
  store?: string | undefined;
};

export type vicinal_v1_VerifySnapshotResponse = {
  progress?: vicinal_v1_SnapshotProgress | undefined;
  /** Set in the last response. */
  verified?: vicinal_v1_VerifiedSnapshot | undefined;
};

export type vicinal_v1_VerifyStoreRequest = {
  /** Name or alias. Default: all collections of all databases, which needs the right on `*`. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_VerifyStoreResponse = {
  bytes?: string | undefined;
  damaged?: Array<vicinal_v1_DamagedPack> | undefined;
  /** The packs that were read, whole or not. */
  packs?: string | undefined;
};

export type vicinal_v1_WarmCollectionRequest = {
  /** Name or alias. */
  collection?: string | undefined;
  /** Default: `default`. */
  database?: string | undefined;
};

export type vicinal_v1_WarmCollectionResponse = {
  /** By number. */
  nodes?: Array<vicinal_v1_WarmedNode> | undefined;
};

/** The outcome of warming a collection on one node. */
export type vicinal_v1_WarmedNode = {
  /** The part that its caches have room for, and now hold. */
  cachedBytes?: string | undefined;
  /** Set if its caches were not filled: the reason. The figures are then 0. */
  failure?: string | undefined;
  /** The size of the packs of its replicas. */
  farBytes?: string | undefined;
  /** The part of that which came from the store. */
  loadedBytes?: string | undefined;
  nodeId?: string | undefined;
};

export type vicinal_v1_WhoAmIRequest = { [key: string]: never };

export type vicinal_v1_WhoAmIResponse = {
  /** `user:NAME`, `key:NAME`, `certificate:USER`, `token:SUBJECT`, or `anybody` on an open server. */
  caller?: string | undefined;
  claims?: { [key: string]: vicinal_v1_FilterValue } | undefined;
  roles?: Array<vicinal_v1_Role> | undefined;
};

/** A stretch of time. */
export type vicinal_v1_Window = {
  /** The seconds of it in which the server ran. Rates are counts divided by this. */
  coveredS?: number | undefined;
  resources?: vicinal_v1_Resources | undefined;
  /** The RPCs that clients called. A request counts on the node that took it. */
  rpcs?: Array<vicinal_v1_RpcWindow> | undefined;
  /** Its length. */
  spanS?: number | undefined;
  startUnixS?: string | undefined;
};

export type vicinal_v1_WindowsRequest = {
  /** The end of the span, in seconds since 1970; 0 for now. */
  endUnixS?: string | undefined;
  /** The only node to ask; 0 for all. */
  nodeId?: string | undefined;
  /** The seconds to cover; 0 for 10. A node keeps ten minutes by the second and a day by the minute. */
  spanS?: number | undefined;
  /** The seconds of each window; 0 for one window. Beyond ten minutes it is rounded up to whole minutes. */
  stepS?: number | undefined;
};

export type vicinal_v1_WindowsResponse = {
  nodes?: Array<vicinal_v1_NodeWindows> | undefined;
  silent?: Array<vicinal_v1_SilentNode> | undefined;
  /** The sums over all nodes that answered, oldest first. */
  total?: Array<vicinal_v1_Window> | undefined;
};

/** A word as an index keeps it. */
export type vicinal_v1_Word = {
  end?: number | undefined;
  /** Its place among the words, from 0. The parts of a word may share one. */
  position?: number | undefined;
  /** Its bytes in the UTF-8 of the text. `end` is the first one behind it. */
  start?: number | undefined;
  word?: string | undefined;
};

export type vicinal_v1_WordPlan = {
  /** With `why`: how often that row has it, and what it adds to the score. */
  count?: number | undefined;
  idf?: number | undefined;
  /** Rows in scope that have it. */
  rows?: string | undefined;
  share?: number | undefined;
  /** A prefix ends in `*`. A word that may have typos ends in `~` and their number. */
  word?: string | undefined;
};

/** Options of every write. */
export type vicinal_v1_WriteOptions = {
  /** A 16-byte id that makes a retried write apply exactly once: a repeated id returns the first attempt's outcome. With other rows it is refused, and another change of the catalogue is applied. A shard remembers the ids of its last 524,288 log entries, or fewer if those entries skipped more than 16 million rows. If empty, the server generates an id, and a retry counts as a new request. */
  requestId?: string | undefined;
  /** Milliseconds until the caller gives up; 0: none. A write that timed out may still happen: repeat it with the same request_id to learn its outcome. */
  timeoutMs?: number | undefined;
};
