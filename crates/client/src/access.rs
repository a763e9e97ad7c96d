//! Users, keys and roles.
//!
//! Changes are sent once. A repetition could not tell whether the first attempt had worked.

use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;
use vicinal_api::v1;

impl Client {
    /// Describes the caller: name, roles and claims.
    ///
    /// # Errors
    /// `UNAUTHENTICATED` if the credentials are missing or wrong.
    pub async fn who_am_i(&self) -> Result<proto::WhoAmIResponse> {
        let send = |link: Link, request| async move { link.access().who_am_i(request).await };
        self.call(proto::WhoAmIRequest {}, send).await
    }

    /// Lists the users.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn users(&self) -> Result<Vec<proto::User>> {
        let send = |link: Link, request| async move { link.access().list_users(request).await };
        Ok(self.call(proto::ListUsersRequest {}, send).await?.users)
    }

    /// Lists the keys, without their secrets.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn keys(&self) -> Result<Vec<proto::Key>> {
        let send = |link: Link, request| async move { link.access().list_keys(request).await };
        Ok(self.call(proto::ListKeysRequest {}, send).await?.keys)
    }

    /// Lists the roles.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn roles(&self) -> Result<Vec<proto::Role>> {
        let send = |link: Link, request| async move { link.access().list_roles(request).await };
        Ok(self.call(proto::ListRolesRequest {}, send).await?.roles)
    }

    /// Changes the password that this client signed in with. Connect again afterwards.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if it is too short, or if the client uses no password.
    pub async fn change_password(&self, password: &str) -> Result<()> {
        let request = proto::ChangePasswordRequest { password: password.to_owned() };
        self.answer(self.live_link().await?.access().change_password(self.request(request)).await)
            .map(drop)
    }

    /// Adds a user. The first user or key must be an admin.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for the name, `NOT_FOUND` for a role.
    pub async fn create_user(&self, request: proto::CreateUserRequest) -> Result<()> {
        self.create_user_reviewed(request).await.map(drop)
    }

    /// Like [`create_user`](Self::create_user), and returns the server's warnings.
    ///
    /// # Errors
    /// The same.
    pub async fn create_user_reviewed(
        &self,
        request: proto::CreateUserRequest,
    ) -> Result<proto::CreateUserResponse> {
        self.answer(self.live_link().await?.access().create_user(self.request(request)).await)
    }

    /// Changes the given fields of a user.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if no admin would be left.
    pub async fn update_user(&self, request: proto::UpdateUserRequest) -> Result<()> {
        self.update_user_reviewed(request).await.map(drop)
    }

    /// Like [`update_user`](Self::update_user), and returns the server's warnings.
    ///
    /// # Errors
    /// The same.
    pub async fn update_user_reviewed(
        &self,
        request: proto::UpdateUserRequest,
    ) -> Result<proto::UpdateUserResponse> {
        self.answer(self.live_link().await?.access().update_user(self.request(request)).await)
    }

    /// Removes a user.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if no admin would be left.
    pub async fn drop_user(&self, name: &str) -> Result<()> {
        let request = proto::DropUserRequest { name: name.to_owned() };
        self.answer(self.live_link().await?.access().drop_user(self.request(request)).await)
            .map(drop)
    }

    /// Makes a key and returns it. The server cannot show it again.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` for the name, `NOT_FOUND` for a role.
    pub async fn create_key(&self, request: proto::CreateKeyRequest) -> Result<String> {
        self.create_key_reviewed(request).await.map(|key| key.secret)
    }

    /// Like [`create_key`](Self::create_key), and returns the server's warnings too.
    ///
    /// # Errors
    /// The same.
    pub async fn create_key_reviewed(
        &self,
        request: proto::CreateKeyRequest,
    ) -> Result<proto::CreateKeyResponse> {
        self.answer(self.live_link().await?.access().create_key(self.request(request)).await)
    }

    /// Changes the given fields of a key.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if no admin would be left.
    pub async fn update_key(&self, request: proto::UpdateKeyRequest) -> Result<()> {
        self.update_key_reviewed(request).await.map(drop)
    }

    /// Like [`update_key`](Self::update_key), and returns the server's warnings.
    ///
    /// # Errors
    /// The same.
    pub async fn update_key_reviewed(
        &self,
        request: proto::UpdateKeyRequest,
    ) -> Result<proto::UpdateKeyResponse> {
        self.answer(self.live_link().await?.access().update_key(self.request(request)).await)
    }

    /// Gives a key a new secret and returns the new key.
    ///
    /// # Errors
    /// `NOT_FOUND` for the name.
    pub async fn rotate_key(&self, request: proto::RotateKeyRequest) -> Result<String> {
        self.answer(self.live_link().await?.access().rotate_key(self.request(request)).await)
            .map(|key| key.secret)
    }

    /// Removes the key with that name.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if no admin would be left.
    pub async fn drop_key(&self, name: &str) -> Result<()> {
        let request = proto::DropKeyRequest { name: name.to_owned() };
        self.answer(self.live_link().await?.access().drop_key(self.request(request)).await)
            .map(drop)
    }

    /// Gives a role a right. A new role is created.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for the scope, the row rule, or a built-in role.
    pub async fn grant(&self, request: proto::GrantRightRequest) -> Result<()> {
        self.grant_reviewed(request).await.map(drop)
    }

    /// Like [`grant`](Self::grant), and returns the grant that was replaced and the
    /// server's warnings.
    ///
    /// # Errors
    /// The same.
    pub async fn grant_reviewed(
        &self,
        request: proto::GrantRightRequest,
    ) -> Result<proto::GrantRightResponse> {
        self.answer(self.live_link().await?.access().grant_right(self.request(request)).await)
    }

    /// Like [`grant_reviewed`](Self::grant_reviewed). The feed of changes then also gives the role the
    /// versions of rows that were replaced or deleted.
    ///
    /// # Errors
    /// The same, and `INVALID_ARGUMENT` with a row rule or below feature level 17.
    pub async fn grant_with_history(
        &self,
        request: proto::GrantRightRequest,
    ) -> Result<proto::GrantRightResponse> {
        let grant = request.grant.map(|proto::Grant { right, scope, rows }| v1::Grant {
            right,
            scope,
            rows,
        });
        let request = v1::GrantRightRequest { role: request.role, grant, history: true };
        let link = self.live_link().await?;
        self.answer(link.unary("/vicinal.v1.Access/GrantRight", self.request(request)).await)
    }

    /// Ends the console sessions of all users and keys, on all nodes.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin, `INVALID_ARGUMENT` below feature level 17.
    pub async fn end_sessions(&self) -> Result<()> {
        let request = self.request(proto::EndSessionsRequest {});
        self.answer(self.live_link().await?.access().end_sessions(request).await).map(drop)
    }

    /// Takes a grant from a role.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if no admin would be left.
    pub async fn revoke(&self, request: proto::RevokeRightRequest) -> Result<()> {
        self.answer(self.live_link().await?.access().revoke_right(self.request(request)).await)
            .map(drop)
    }

    /// Removes a role.
    ///
    /// # Errors
    /// `NOT_FOUND`, or `INVALID_ARGUMENT` if a user or key has it.
    pub async fn drop_role(&self, name: &str) -> Result<()> {
        let request = proto::DropRoleRequest { name: name.to_owned() };
        self.answer(self.live_link().await?.access().drop_role(self.request(request)).await)
            .map(drop)
    }
}
