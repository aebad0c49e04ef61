// Generated from the crate `api` by `make web-types`. Don't edit this file.

export interface paths {
    "/api/v1/": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the version.
         * @description Needs: A login.
         */
        get: operations["get"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actionalias": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List action aliases.
         * @description Needs: The permission `action_alias_list`.
         */
        get: operations["get_actionalias"];
        put?: never;
        /**
         * Create an action alias.
         * @description Needs: The permission `action_alias_create`.
         */
        post: operations["post_actionalias"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actionalias/help": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List chat commands with their descriptions.
         * @description Needs: The permission `action_alias_help`.
         */
        get: operations["get_actionalias_help"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actionalias/match": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Find the action alias that matches a command.
         * @description Needs: The permission `action_alias_match`.
         */
        post: operations["post_actionalias_match"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actionalias/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an action alias.
         * @description Needs: The permission `action_alias_view`.
         */
        get: operations["get_actionalias_ref"];
        /**
         * Replace an action alias, by id or ref.
         * @description Needs: The permission `action_alias_modify`.
         */
        put: operations["put_actionalias_id"];
        post?: never;
        /**
         * Delete an action alias.
         * @description Needs: The permission `action_alias_delete`.
         */
        delete: operations["delete_actionalias_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List actions.
         * @description Needs: The permission `action_list`.
         */
        get: operations["get_actions"];
        put?: never;
        /**
         * Create an action.
         * @description Needs: The permission `action_create`.
         */
        post: operations["post_actions"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/scripts": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Create an action from a script.
         * @description Needs: The permission `action_create`.
         */
        post: operations["post_actions_scripts"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/scripts/preview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check a script, and return the files of its action without saving them.
         * @description Needs: The permission `action_create`.
         */
        post: operations["post_actions_scripts_preview"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/views/entry_point/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an action's entry point file.
         * @description Needs: The permission `action_view`.
         */
        get: operations["get_actions_views_entry_point_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/views/overview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List actions with their runners' parameters.
         * @description Needs: The permission `action_list`.
         */
        get: operations["get_actions_views_overview"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/views/overview/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an action with its runner's parameters.
         * @description Needs: The permission `action_view`.
         */
        get: operations["get_actions_views_overview_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/views/parameters/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the parameters of an action and its runner.
         * @description Needs: The permission `action_view`.
         */
        get: operations["get_actions_views_parameters_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an action by ref or id.
         * @description Needs: The permission `action_view`.
         */
        get: operations["get_actions_ref"];
        /**
         * Replace an action.
         * @description Needs: The permission `action_modify`.
         */
        put: operations["put_actions_ref"];
        post?: never;
        /**
         * Delete an action.
         * @description Needs: The permission `action_delete`.
         */
        delete: operations["delete_actions_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/{ref}/choices/{parameter}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the permitted values of a parameter.
         * @description Needs: The permission `action_execute`.
         */
        get: operations["get_actions_ref_choices_parameter"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/{ref}/clone": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Clone an action.
         * @description Needs: The permission `action_create`.
         */
        post: operations["post_actions_ref_clone"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/actions/{ref}/script": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the script and settings from which an action was created.
         * @description Needs: The permission `action_view`.
         */
        get: operations["get_actions_ref_script"];
        /**
         * Replace the script and settings of an action.
         * @description Needs: The permission `action_modify`.
         */
        put: operations["put_actions_ref_script"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/aliasexecution": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Run a command with a given action alias.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_aliasexecution"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/aliasexecution/match_and_execute": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Match a command to an action alias and run it.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_aliasexecution_match_and_execute"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/apikeys": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List API keys.
         * @description Needs: The permission `api_key_list`.
         */
        get: operations["get_apikeys"];
        put?: never;
        /**
         * Create an API key.
         * @description Needs: The permission `api_key_create`.
         */
        post: operations["post_apikeys"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/apikeys/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an API key.
         * @description Needs: The permission `api_key_view`.
         */
        get: operations["get_apikeys_id"];
        /**
         * Update an API key.
         * @description Needs: The permission `api_key_modify`.
         */
        put: operations["put_apikeys_id"];
        post?: never;
        /**
         * Delete an API key.
         * @description Needs: The permission `api_key_delete`.
         */
        delete: operations["delete_apikeys_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/apply": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Apply a manifest.
         * @description Needs: The login of an administrator, or of a team's maintainer.
         */
        post: operations["post_apply"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/apply/plan": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Plan the changes that a manifest would make.
         * @description Needs: The login of an administrator, or of a team's maintainer.
         */
        post: operations["post_apply_plan"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/apply/runs/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the plan and status of a manifest's run.
         * @description Needs: The login of an administrator, or of a team's maintainer.
         */
        get: operations["get_apply_runs_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/audit": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List audit log entries.
         * @description Needs: The permission `audit_view`.
         */
        get: operations["get_audit"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/audit/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an audit log entry.
         * @description Needs: The permission `audit_view`.
         */
        get: operations["get_audit_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/callbacks/{id}/{token}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Signal a workflow through its callback URL.
         * @description Needs: No authentication required.
         */
        post: operations["post_callbacks_id_token"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/chat": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Receive a signed message from the chat service.
         * @description Needs: No authentication required.
         */
        post: operations["post_chat"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/members/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Remove a node.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_cluster_members_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/members/{name}/cordon": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Cordon a node so that it gets no new work.
         * @description Needs: An administrator's login.
         */
        put: operations["put_cluster_members_name_cordon"];
        post?: never;
        /**
         * Uncordon a node.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_cluster_members_name_cordon"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/nodes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get node health.
         * @description Needs: A login.
         */
        get: operations["get_cluster_nodes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/redundancy": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Check whether the cluster can lose another machine.
         * @description Needs: A login.
         */
        get: operations["get_cluster_redundancy"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/status": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the cluster's status.
         * @description Needs: A login.
         */
        get: operations["get_cluster_status"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/transfer": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Transfer leadership to another node.
         * @description Needs: An administrator's login.
         */
        post: operations["post_cluster_transfer"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/cluster/work": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Count waiting and running executions.
         * @description Needs: The permission `execution_list`.
         */
        get: operations["get_cluster_work"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/config_schemas": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List configuration schemas.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_config_schemas"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/config_schemas/{pack}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a pack's configuration schema.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_config_schemas_pack"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/configs": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List pack configurations.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_configs"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/configs/{pack}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a pack's configuration.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_configs_pack"];
        /**
         * Replace a pack's configuration.
         * @description Needs: The permission `pack_config`.
         */
        put: operations["put_configs_pack"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List executions.
         * @description Needs: The permission `execution_list`.
         */
        get: operations["get_executions"];
        put?: never;
        /**
         * Run an action.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_executions"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/bulk": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Cancel, pause, resume or re-run executions in bulk.
         * @description Needs: The permission `execution_list`.
         */
        post: operations["post_executions_bulk"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/bulk/count": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Count the executions that a bulk change would affect.
         * @description Needs: The permission `execution_list`.
         */
        post: operations["post_executions_bulk_count"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/bulk/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the progress of a bulk change.
         * @description Needs: The permission `execution_list`.
         */
        get: operations["get_executions_bulk_id"];
        put?: never;
        post?: never;
        /**
         * Stop a bulk change.
         * @description Needs: The permission `execution_list`.
         */
        delete: operations["delete_executions_bulk_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/preview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check a request to run an action, and list its hosts and what it would wait for.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_executions_preview"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/views/filters": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the values that executions can be filtered by.
         * @description Needs: The permission `execution_views_filters_list`.
         */
        get: operations["get_executions_views_filters"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/views/histogram": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Count executions by time and status, or with by=action by time and action.
         * @description Needs: The permission `execution_list`.
         */
        get: operations["get_executions_views_histogram"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/views/waits": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Explain why several executions are waiting.
         * @description Needs: The permission `execution_list`.
         */
        get: operations["get_executions_views_waits"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an execution; `last` is the newest.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id"];
        /**
         * Pause, resume or cancel an execution.
         * @description Needs: The permission `execution_stop`.
         */
        put: operations["put_executions_id"];
        post?: never;
        /**
         * Cancel an execution.
         * @description Needs: The permission `execution_stop`.
         */
        delete: operations["delete_executions_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/attribute/{attribute}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an execution's result, status or trigger instance.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_attribute_attribute"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/children": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List an execution's children.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_children"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/definition": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the script or workflow that an execution ran.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_definition"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/failure": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the cause, the last lines and the hosts of a failure. They are empty if there is none.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_failure"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/files": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the files of an execution and its tasks.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_files"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/files/{file}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Download a file of an execution.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_files_file"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/locks": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Release the hosts on which an execution's work may still run.
         * @description Needs: The permission `execution_stop`.
         */
        delete: operations["delete_executions_id_locks"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/output": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an execution's output so far.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_output"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/output/lines": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get lines of an execution's output, starting from the end.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_output_lines"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/override_window": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Start a waiting execution outside its window.
         * @description Needs: The permission `execution_view`.
         */
        post: operations["post_executions_id_override_window"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/re_run": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Re-run an execution.
         * @description Needs: The permission `execution_view`.
         */
        post: operations["post_executions_id_re_run"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/re_run/preview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * List what a re-run would start, and on which hosts.
         * @description Needs: The permission `execution_view`.
         */
        post: operations["post_executions_id_re_run_preview"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/result": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an execution's result.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_result"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/table": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the state of each host or other item of an execution, by step.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_table"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Export a workflow's execution as a test.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_test"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/wait": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Explain why an execution is waiting.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_wait"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/executions/{id}/workflow": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a workflow's graph and task timeline.
         * @description Needs: The permission `execution_view`.
         */
        get: operations["get_executions_id_workflow"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/expressions/evaluate": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Evaluate expressions in the context of a past workflow execution.
         * @description Needs: The permission `execution_view`.
         */
        post: operations["post_expressions_evaluate"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/files": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Upload a file for a parameter of an action.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_files"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/host_choices": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the groups and hosts that the caller's runs may use.
         * @description Needs: A login.
         */
        get: operations["get_host_choices"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the hosts that the caller may view.
         * @description Needs: A login.
         */
        get: operations["get_hosts"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a host, and those who may use it.
         * @description Needs: The permission `host_view`.
         */
        get: operations["get_hosts_name"];
        /**
         * Add a host, or replace its settings.
         * @description Needs: An administrator's login.
         */
        put: operations["put_hosts_name"];
        post?: never;
        /**
         * Delete a host.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_hosts_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts/{name}/lock": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Release a host on which ended work may still run.
         * @description Needs: The permission `host_maintain`.
         */
        delete: operations["delete_hosts_name_lock"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts/{name}/maintenance": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Put a host into maintenance.
         * @description Needs: The permission `host_maintain`.
         */
        put: operations["put_hosts_name_maintenance"];
        post?: never;
        /**
         * End the maintenance of a host.
         * @description Needs: The permission `host_maintain`.
         */
        delete: operations["delete_hosts_name_maintenance"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts/{name}/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Test the login to a host. Needs host_use or host_maintain.
         * @description Needs: The permission `host_view`.
         */
        post: operations["post_hosts_name_test"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/hosts/{name}/trust": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Replace the trusted key of a host.
         * @description Needs: An administrator's login.
         */
        post: operations["post_hosts_name_trust"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/inquiries": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List pending or completed inquiries.
         * @description Needs: The permission `inquiry_list`.
         */
        get: operations["get_inquiries"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/inquiries/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get an inquiry.
         * @description Needs: The permission `inquiry_view`.
         */
        get: operations["get_inquiries_id"];
        /**
         * Respond to an inquiry.
         * @description Needs: The permission `inquiry_respond`.
         */
        put: operations["put_inquiries_id"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/inquiries/{id}/approve": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Approve a pending approval.
         * @description Needs: The permission `inquiry_respond`.
         */
        post: operations["post_inquiries_id_approve"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/inquiries/{id}/reject": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Reject a pending approval.
         * @description Needs: The permission `inquiry_respond`.
         */
        post: operations["post_inquiries_id_reject"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/keys": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List datastore keys.
         * @description Needs: The permission `key_value_pair_list`.
         */
        get: operations["get_keys"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/keys/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a key.
         * @description Needs: The permission `key_value_pair_view`.
         */
        get: operations["get_keys_name"];
        /**
         * Set a key.
         * @description Needs: The permission `key_value_pair_set`.
         */
        put: operations["put_keys_name"];
        post?: never;
        /**
         * Delete a key.
         * @description Needs: The permission `key_value_pair_delete`.
         */
        delete: operations["delete_keys_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/openapi.json": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get this OpenAPI document.
         * @description Needs: No authentication required.
         */
        get: operations["get_openapi_json"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/outbox": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the messages that have failed or are overdue.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_outbox"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/outbox/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Stop sending and reporting a message.
         * @description Needs: The permission `action_execute`.
         */
        delete: operations["delete_outbox_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/outbox/{id}/retry": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send an undelivered message again.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_outbox_id_retry"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List packs.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_packs"];
        put?: never;
        /**
         * Create an empty pack.
         * @description Needs: The permission `pack_install`.
         */
        post: operations["post_packs"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/index": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the contents of the pack indexes.
         * @description Needs: The permission `pack_search`.
         */
        get: operations["get_packs_index"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/index/health": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Check the health of the pack indexes.
         * @description Needs: The permission `pack_views_index_health`.
         */
        get: operations["get_packs_index_health"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/index/search": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Search the pack indexes.
         * @description Needs: The permission `pack_search`.
         */
        post: operations["post_packs_index_search"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/install": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Install packs.
         * @description Needs: The permission `pack_install`.
         */
        post: operations["post_packs_install"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/plan": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Show what installing packs would change.
         * @description Needs: The permission `pack_install`.
         */
        post: operations["post_packs_plan"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/register": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Register pack content.
         * @description Needs: The permission `pack_register`.
         */
        post: operations["post_packs_register"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/register/plan": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Show what a registration would change.
         * @description Needs: The permission `pack_register`.
         */
        post: operations["post_packs_register_plan"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/uninstall": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Uninstall packs.
         * @description Needs: The permission `pack_uninstall`.
         */
        post: operations["post_packs_uninstall"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/uploads": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Upload a pack's files for an installation.
         * @description Needs: The permission `pack_install`.
         */
        post: operations["post_packs_uploads"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/views/file/{ref}/{path}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a file of a pack.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_views_file_ref_path"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/views/files/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a pack's files.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_views_files_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/views/setup": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the icons and missing configuration of packs.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_packs_views_setup"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/views/states": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Check whether all nodes have the installed packs.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_packs_views_states"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a pack.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/dependents": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the resources that depend on a pack.
         * @description Needs: The permission `pack_uninstall`.
         */
        get: operations["get_packs_ref_dependents"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/drift": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the files that were edited since a pack was installed.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_drift"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/export": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get all files of a pack or of one of its revisions.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_export"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/files": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Change a pack's files, or restore a previous revision.
         * @description Needs: The permission `pack_install`.
         */
        put: operations["put_packs_ref_files"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/nodes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the nodes on which a pack is active.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_nodes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/revisions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List a pack's stored revisions.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_revisions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/revisions/{id}/diff": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the files that differ between a revision and the current one.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_revisions_id_diff"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/packs/{ref}/tree": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the names and sizes of a pack's files.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_packs_ref_tree"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/policies": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List policies.
         * @description Needs: The permission `policy_list`.
         */
        get: operations["get_policies"];
        put?: never;
        /**
         * Create a policy.
         * @description Needs: The permission `policy_create`.
         */
        post: operations["post_policies"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/policies/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a policy.
         * @description Needs: The permission `policy_view`.
         */
        get: operations["get_policies_ref"];
        /**
         * Replace a policy.
         * @description Needs: The permission `policy_modify`.
         */
        put: operations["put_policies_ref"];
        post?: never;
        /**
         * Delete a policy.
         * @description Needs: The permission `policy_delete`.
         */
        delete: operations["delete_policies_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/policies/{ref}/permits": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the executions that hold or wait for a policy's permits.
         * @description Needs: The permission `policy_view`.
         */
        get: operations["get_policies_ref_permits"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/policytypes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List policy types.
         * @description Needs: The permission `policy_type_list`.
         */
        get: operations["get_policytypes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/policytypes/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a policy type.
         * @description Needs: The permission `policy_type_view`.
         */
        get: operations["get_policytypes_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/pools": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List pools.
         * @description Needs: The permission `pool_list`.
         */
        get: operations["get_pools"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/pools/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a pool.
         * @description Needs: The permission `pool_list`.
         */
        get: operations["get_pools_name"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/purge": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Show the progress of deletions of old history.
         * @description Needs: An administrator's login.
         */
        get: operations["get_purge"];
        put?: never;
        /**
         * Delete old history.
         * @description Needs: An administrator's login.
         */
        post: operations["post_purge"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/definitions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Export role definitions.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_definitions"];
        /**
         * Replace role definitions.
         * @description Needs: An administrator's login.
         */
        put: operations["put_rbac_definitions"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/definitions/check": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Preview the changes that role definitions would make.
         * @description Needs: An administrator's login.
         */
        post: operations["post_rbac_definitions_check"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/permission_types": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List permission types.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_permission_types"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/permission_types/{type}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the permission types of a resource type.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_permission_types_type"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/role_assignments": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List role assignments.
         * @description Needs: A login.
         */
        get: operations["get_rbac_role_assignments"];
        put?: never;
        /**
         * Assign a role to a user.
         * @description Needs: An administrator's login.
         */
        post: operations["post_rbac_role_assignments"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/role_assignments/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a role assignment.
         * @description Needs: A login.
         */
        get: operations["get_rbac_role_assignments_id"];
        put?: never;
        post?: never;
        /**
         * Remove a direct role assignment.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_rbac_role_assignments_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/roles": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List roles.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_roles"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/roles/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a role.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_roles_name"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/shares/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List who may run an action.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_shares_ref"];
        put?: never;
        /**
         * Let a user run an action and see its results.
         * @description Needs: An administrator's login.
         */
        post: operations["post_rbac_shares_ref"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/shares/{ref}/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Stop sharing an action with a user.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_rbac_shares_ref_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rbac/switch": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the state of RBAC, or preview turning it on.
         * @description Needs: An administrator's login.
         */
        get: operations["get_rbac_switch"];
        /**
         * Turn RBAC on for all nodes.
         * @description Needs: An administrator's login.
         */
        put: operations["put_rbac_switch"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/routes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the routes for notifications.
         * @description Needs: The permission `pack_list`.
         */
        get: operations["get_routes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/routes/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a route.
         * @description Needs: The permission `pack_view`.
         */
        get: operations["get_routes_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/routes/{ref}/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Send a sample message through a route.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_routes_ref_test"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruleenforcements": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List rule enforcements.
         * @description Needs: The permission `rule_enforcement_list`.
         */
        get: operations["get_ruleenforcements"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruleenforcements/views": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List rule enforcements with their executions and trigger instances.
         * @description Needs: The permission `rule_enforcement_list`.
         */
        get: operations["get_ruleenforcements_views"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruleenforcements/views/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a rule enforcement with its execution and trigger instance.
         * @description Needs: The permission `rule_enforcement_view`.
         */
        get: operations["get_ruleenforcements_views_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruleenforcements/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a rule enforcement.
         * @description Needs: The permission `rule_enforcement_view`.
         */
        get: operations["get_ruleenforcements_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rulemutes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the mutes of rules that are in effect.
         * @description Needs: The permission `rule_list`.
         */
        get: operations["get_rulemutes"];
        put?: never;
        /**
         * Mute a rule, the rules of a pack, or all rules for some time.
         * @description Needs: The permission `rule_mute`.
         */
        post: operations["post_rulemutes"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rulemutes/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * End a mute.
         * @description Needs: The permission `rule_mute`.
         */
        delete: operations["delete_rulemutes_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List rules.
         * @description Needs: The permission `rule_list`.
         */
        get: operations["get_rules"];
        put?: never;
        /**
         * Create a rule.
         * @description Needs: The permission `rule_create`.
         */
        post: operations["post_rules"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/try": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Test a rule against recent events, or all rules against one event, without running anything.
         * @description Needs: The permission `trigger_list`.
         */
        post: operations["post_rules_try"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/views": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List rules with descriptions of their triggers and actions.
         * @description Needs: The permission `rule_list`.
         */
        get: operations["get_rules_views"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/views/activity": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Count how often rules fired and failed in the last seven days.
         * @description Needs: The permission `rule_enforcement_list`.
         */
        get: operations["get_rules_views_activity"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/views/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a rule with descriptions of its trigger and action.
         * @description Needs: The permission `rule_view`.
         */
        get: operations["get_rules_views_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a rule by ref or id.
         * @description Needs: The permission `rule_view`.
         */
        get: operations["get_rules_ref"];
        /**
         * Replace a rule, by id or ref.
         * @description Needs: The permission `rule_modify`.
         */
        put: operations["put_rules_id"];
        post?: never;
        /**
         * Delete a rule.
         * @description Needs: The permission `rule_delete`.
         */
        delete: operations["delete_rules_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rules/{ref}/resume": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Resume a suspended rule.
         * @description Needs: The permission `rule_mute`.
         */
        post: operations["post_rules_ref_resume"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/rulesuspensions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the rules that are suspended for exceeding their rate.
         * @description Needs: The permission `rule_list`.
         */
        get: operations["get_rulesuspensions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruletypes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List rule types.
         * @description Needs: A login.
         */
        get: operations["get_ruletypes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ruletypes/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a rule type.
         * @description Needs: A login.
         */
        get: operations["get_ruletypes_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/runnertypes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List runner types.
         * @description Needs: The permission `runner_type_list`.
         */
        get: operations["get_runnertypes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/runnertypes/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a runner type.
         * @description Needs: The permission `runner_type_view`.
         */
        get: operations["get_runnertypes_name"];
        /**
         * Enable or disable a runner type.
         * @description Needs: The permission `runner_type_modify`.
         */
        put: operations["put_runnertypes_name"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/schedules": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List scheduled jobs, failing and late ones first.
         * @description Needs: The permission `rule_list`.
         */
        get: operations["get_schedules"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/schedules/{ref}/run": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Run a scheduled job now. Also requires the permission to run its action.
         * @description Needs: The permission `rule_mute`.
         */
        post: operations["post_schedules_ref_run"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/schemas": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the kinds of files that have a JSON Schema.
         * @description Needs: No authentication required.
         */
        get: operations["get_schemas"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/schemas/{kind}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the JSON Schema of a kind of file.
         * @description Needs: No authentication required.
         */
        get: operations["get_schemas_kind"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/secrets/references": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Check the references to external secrets.
         * @description Needs: An administrator's login.
         */
        get: operations["get_secrets_references"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/secrets/rotate": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Run the next step of the datastore key rotation.
         * @description Needs: An administrator's login.
         */
        post: operations["post_secrets_rotate"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensor_states": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the states of all sensors.
         * @description Needs: The permission `sensor_type_list`.
         */
        get: operations["get_sensor_states"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensortypes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List sensors.
         * @description Needs: The permission `sensor_type_list`.
         */
        get: operations["get_sensortypes"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensortypes/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a sensor.
         * @description Needs: The permission `sensor_type_view`.
         */
        get: operations["get_sensortypes_ref"];
        /**
         * Enable or disable a sensor.
         * @description Needs: The permission `sensor_type_modify`.
         */
        put: operations["put_sensortypes_ref"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensortypes/{ref}/output": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a sensor's recent output.
         * @description Needs: The permission `sensor_type_view`.
         */
        get: operations["get_sensortypes_ref_output"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensortypes/{ref}/restart": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Restart a sensor.
         * @description Needs: The permission `sensor_type_modify`.
         */
        post: operations["post_sensortypes_ref_restart"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/sensortypes/{ref}/state": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a sensor's state, node and last error.
         * @description Needs: The permission `sensor_type_view`.
         */
        get: operations["get_sensortypes_ref_state"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/service_registry/groups": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List services.
         * @description Needs: An administrator's login.
         */
        get: operations["get_service_registry_groups"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/service_registry/groups/{id}/members": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the members of a service.
         * @description Needs: An administrator's login.
         */
        get: operations["get_service_registry_groups_id_members"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ssh_keys": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the public halves of the stored SSH keys.
         * @description Needs: An administrator's login.
         */
        get: operations["get_ssh_keys"];
        put?: never;
        /**
         * Generate an SSH key.
         * @description Needs: An administrator's login.
         */
        post: operations["post_ssh_keys"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/ssh_keys/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the public half of an SSH key.
         * @description Needs: An administrator's login.
         */
        get: operations["get_ssh_keys_name"];
        put?: never;
        post?: never;
        /**
         * Delete an SSH key that no host uses.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_ssh_keys_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/teams": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List teams: all, or those of a member.
         * @description Needs: A login.
         */
        get: operations["get_teams"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/teams/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a team.
         * @description Needs: A login.
         */
        get: operations["get_teams_name"];
        /**
         * Create or replace a team.
         * @description Needs: An administrator's login.
         */
        put: operations["put_teams_name"];
        post?: never;
        /**
         * Delete a team.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_teams_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/timers": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List timers.
         * @description Needs: The permission `timer_list`.
         */
        get: operations["get_timers"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/timers/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a timer.
         * @description Needs: The permission `timer_view`.
         */
        get: operations["get_timers_ref"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/traces": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List traces.
         * @description Needs: The permission `trace_list`.
         */
        get: operations["get_traces"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/traces/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a trace.
         * @description Needs: The permission `trace_view`.
         */
        get: operations["get_traces_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggerinstances": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List trigger instances.
         * @description Needs: The permission `trigger_list`.
         */
        get: operations["get_triggerinstances"];
        put?: never;
        /**
         * Send a test event.
         * @description Needs: An administrator's login.
         */
        post: operations["post_triggerinstances"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggerinstances/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a trigger instance.
         * @description Needs: The permission `trigger_list`.
         */
        get: operations["get_triggerinstances_id"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggerinstances/{id}/re_emit": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Re-emit a trigger instance.
         * @description Needs: The permission `trigger_all`.
         */
        post: operations["post_triggerinstances_id_re_emit"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggers": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List all triggers.
         * @description Needs: A login.
         */
        get: operations["get_triggers"];
        put?: never;
        /**
         * Create a trigger.
         * @description Needs: An administrator's login.
         */
        post: operations["post_triggers"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggers/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a trigger.
         * @description Needs: A login.
         */
        get: operations["get_triggers_id"];
        /**
         * Replace a trigger.
         * @description Needs: An administrator's login.
         */
        put: operations["put_triggers_id"];
        post?: never;
        /**
         * Delete a trigger.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_triggers_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggertypes": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List trigger types.
         * @description Needs: A login.
         */
        get: operations["get_triggertypes"];
        put?: never;
        /**
         * Create a trigger type.
         * @description Needs: An administrator's login.
         */
        post: operations["post_triggertypes"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/triggertypes/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a trigger type.
         * @description Needs: A login.
         */
        get: operations["get_triggertypes_ref"];
        /**
         * Replace a trigger type.
         * @description Needs: An administrator's login.
         */
        put: operations["put_triggertypes_ref"];
        post?: never;
        /**
         * Delete a trigger type.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_triggertypes_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/upgrade/review": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the content that changes between releases affect.
         * @description Needs: An administrator's login.
         */
        get: operations["get_upgrade_review"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/user": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the current user.
         * @description Needs: A login.
         */
        get: operations["get_user"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/user/may": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check the current user's permissions.
         * @description Needs: A login.
         */
        post: operations["post_user_may"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/user/overview": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get what the current user may run, has run, and may answer.
         * @description Needs: A login.
         */
        get: operations["get_user_overview"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/user/password": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Change the current user's password.
         * @description Needs: A login.
         */
        put: operations["put_user_password"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List users with their roles.
         * @description Needs: An administrator's login.
         */
        get: operations["get_users"];
        put?: never;
        /**
         * Add a user.
         * @description Needs: An administrator's login.
         */
        post: operations["post_users"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Remove a user.
         * @description Needs: An administrator's login.
         */
        delete: operations["delete_users_name"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/account": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a user's source and status.
         * @description Needs: A login.
         */
        get: operations["get_users_name_account"];
        /**
         * Disable or enable a user.
         * @description Needs: An administrator's login.
         */
        put: operations["put_users_name_account"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/may": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check a user's permissions and the roles that grant them.
         * @description Needs: An administrator's login.
         */
        post: operations["post_users_name_may"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/password": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        /**
         * Set a user's password.
         * @description Needs: An administrator's login.
         */
        put: operations["put_users_name_password"];
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/password_link": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Create a single-use link that sets a user's password.
         * @description Needs: An administrator's login.
         */
        post: operations["post_users_name_password_link"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/sessions": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List a user's sessions.
         * @description Needs: A login.
         */
        get: operations["get_users_name_sessions"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/users/{name}/sessions/{id}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * End a session.
         * @description Needs: A login.
         */
        delete: operations["delete_users_name_sessions_id"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/webhookrejections/{url}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the latest rejected deliveries of a webhook.
         * @description Needs: The permission `webhook_view`.
         */
        get: operations["get_webhookrejections_url"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/webhooks": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List webhooks.
         * @description Needs: The permission `webhook_list`.
         */
        get: operations["get_webhooks"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/webhooks/{url}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a webhook.
         * @description Needs: The permission `webhook_view`.
         */
        get: operations["get_webhooks_url"];
        put?: never;
        /**
         * Send an event to a webhook.
         * @description Needs: The permission `webhook_send`.
         */
        post: operations["post_webhooks_hook"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/webhooksettings": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * List the settings of webhooks.
         * @description Needs: The permission `webhook_list`.
         */
        get: operations["get_webhooksettings"];
        put?: never;
        /**
         * Create a webhook's settings.
         * @description Needs: The permission `webhook_create`.
         */
        post: operations["post_webhooksettings"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/webhooksettings/{ref}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get a webhook's settings.
         * @description Needs: The permission `webhook_view`.
         */
        get: operations["get_webhooksettings_ref"];
        /**
         * Replace a webhook's settings.
         * @description Needs: The permission `webhook_create`.
         */
        put: operations["put_webhooksettings_ref"];
        post?: never;
        /**
         * Delete a webhook's settings.
         * @description Needs: The permission `webhook_delete`.
         */
        delete: operations["delete_webhooksettings_ref"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/workflows/inspect": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check a workflow definition for errors.
         * @description Needs: A login.
         */
        post: operations["post_workflows_inspect"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/workflows/test": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Run a workflow's tests.
         * @description Needs: The permission `action_view`.
         */
        post: operations["post_workflows_test"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/api/v1/workflows/try": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Run an unsaved workflow.
         * @description Needs: The permission `action_execute`.
         */
        post: operations["post_workflows_try"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/password_link/check": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Check a password link without using it up.
         * @description Needs: No authentication required.
         */
        post: operations["post_auth_password_link_check"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/password_link/redeem": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Set a password with a single-use link.
         * @description Needs: No authentication required.
         */
        post: operations["post_auth_password_link_redeem"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/session": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Get the browser's session and the available sign-in methods.
         * @description Needs: No authentication required.
         */
        get: operations["get_auth_session"];
        /**
         * Extend a browser's session.
         * @description Needs: A login.
         */
        put: operations["put_auth_session"];
        /**
         * Sign a browser in with a password.
         * @description Needs: No authentication required.
         */
        post: operations["post_auth_session"];
        /**
         * End a browser's session.
         * @description Needs: A login.
         */
        delete: operations["delete_auth_session"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/sso": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Check whether single sign-on is enabled.
         * @description Needs: No authentication required.
         */
        get: operations["get_auth_sso"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/sso/callback": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * OpenID Connect callback.
         * @description Needs: No authentication required.
         */
        get: operations["get_auth_sso_callback"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/sso/request": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Redirect a browser to the identity provider.
         * @description Needs: No authentication required.
         */
        get: operations["get_auth_sso_request"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/tokens": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Log in and get a token.
         * @description Needs: A password.
         */
        post: operations["post_auth_tokens"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/tokens/validate": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        /**
         * Validate a token.
         * @description Needs: A login.
         */
        post: operations["post_auth_tokens_validate"];
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/tokens/{token}": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * Revoke a token.
         * @description Needs: A login.
         */
        delete: operations["delete_auth_tokens_token"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/auth/v1/users/{name}/tokens": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        get?: never;
        put?: never;
        post?: never;
        /**
         * End all sessions of a user.
         * @description Needs: A login.
         */
        delete: operations["delete_auth_users_name_tokens"];
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/stream/v1/executions/{id}/output": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Stream an execution's output.
         * @description Needs: The permission `stream_view`.
         */
        get: operations["get_stream_executions_id_output"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
    "/stream/v1/stream": {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        /**
         * Stream events.
         * @description Needs: The permission `stream_view`.
         */
        get: operations["get_stream_stream"];
        put?: never;
        post?: never;
        delete?: never;
        options?: never;
        head?: never;
        patch?: never;
        trace?: never;
    };
}
export type webhooks = Record<string, never>;
export interface components {
    schemas: {
        /** @description A registered action; its ref is `<pack>.<name>`. */
        Action: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            /** @description Name that forms and lists show to people. */
            title?: string | null;
            description?: string | null;
            /** @default true */
            enabled: boolean;
            /** @description If `true`, only the workflows of the action's pack can run it. */
            internal?: boolean;
            runner_type: string;
            /** @description Pool that runs the action: a name or a template. */
            pool?: string | null;
            /**
             * @description Relative to `<pack>/actions/`.
             * @default
             */
            entry_point: string;
            /**
             * @description Maps parameter names to schemas.
             * @default {}
             */
            parameters: {
                [key: string]: unknown;
            };
            /** @default {} */
            output_schema: {
                [key: string]: unknown;
            };
            /** @default [] */
            tags: components["schemas"]["Tag"][];
            /**
             * @description Maps `on-complete`, `on-success` and `on-failure` to `{message, data, routes, channels}`.
             * @default {}
             */
            notify: {
                [key: string]: unknown;
            };
            /**
             * @description Relative to the pack's directory.
             * @default
             */
            metadata_file: string;
        };
        /** @description A chat command that runs an action. */
        ActionAlias: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @default true */
            enabled: boolean;
            action_ref: string;
            /**
             * @description Strings or `{display, representation, match_multiple}`.
             * @default []
             */
            formats: (string | {
                display?: string;
                representation?: string | string[];
                match_multiple?: boolean;
            })[];
            /**
             * @description Settings of the message that acknowledges a command.
             * @default {}
             */
            ack: {
                [key: string]: unknown;
            };
            /**
             * @description Settings of the message with the result.
             * @default {}
             */
            result: {
                [key: string]: unknown;
            };
            /** @default {} */
            extra: {
                [key: string]: unknown;
            };
            /**
             * @description Parameters of the action that a command can't set.
             * @default {}
             */
            immutable_parameters: {
                [key: string]: unknown;
            };
            /** @default  */
            metadata_file: string;
        };
        ActionParameters: {
            /** @description Schemas by name: those of the runner's parameters, updated by the action's. */
            parameters: {
                [key: string]: unknown;
            };
            /** @description The parameters that take selectors of registered hosts, such as `group:web`. Releases before 0.6.0 omit this field. */
            host_parameters?: string[] | null;
        };
        /** @description The people who may run an action, besides administrators. */
        ActionShares: {
            /** @description Users with whom it is shared. */
            users: string[];
            /** @description Roles that permit running it. */
            roles: string[];
            /** @description The team that owns it. */
            team: string | null;
            /**
             * @description Other teams that use it, or to which it is offered.
             * @default []
             */
            other_teams: string[];
            /**
             * @description The known users whose request would start now, by whatever right. Empty without RBAC.
             * @default []
             */
            may_run: string[];
            /** @description Reasons why a share may give more or less than expected. */
            warnings: string[];
        };
        /** @description An action as it was when the execution was requested. */
        ActionSnapshot: {
            id?: string | null;
            uid?: string | null;
            ref: string;
            pack?: string | null;
            name?: string | null;
            title?: string | null;
            description?: string | null;
            enabled?: boolean | null;
            internal?: boolean | null;
            runner_type?: string | null;
            /** @description Pool that runs the action: a name or a template. */
            pool?: string | null;
            entry_point?: string | null;
            /** @description Schemas of the parameters, by name. */
            parameters?: {
                [key: string]: unknown;
            } | null;
            output_schema?: {
                [key: string]: unknown;
            } | null;
            tags?: components["schemas"]["Tag"][] | null;
            notify?: {
                [key: string]: unknown;
            } | null;
            metadata_file?: string | null;
            /** @description `true` if the workflow ran with a definition that wasn't saved. */
            draft?: boolean | null;
        } & {
            [key: string]: unknown;
        };
        AddedUser: {
            name: string;
            link?: components["schemas"]["PasswordLink"] | null;
        };
        /**
         * @description The treatment of successes that the `on_failure` of a workflow with steps may have undone.
         * @enum {string}
         */
        AfterRollback: "restart" | "keep";
        /** @description The acknowledgement of a command. */
        AliasExecution: {
            execution: components["schemas"]["Execution"];
            actionalias: components["schemas"]["ActionAlias"];
            /** @description The alias's rendered `ack.format`, or the reason why it can't be rendered. */
            message?: string | null;
            /** @description The alias's rendered `ack.extra`, or the reason why it can't be rendered. */
            extra?: unknown;
        };
        AliasExecutions: {
            /** @description One for each match in the command. */
            results: components["schemas"]["AliasExecution"][];
        };
        AliasHelp: {
            /**
             * Format: uint
             * @description Number of commands on all pages.
             */
            available: number;
            helpstrings: components["schemas"]["AliasHelpEntry"][];
        };
        /** @description A command of an enabled alias. */
        AliasHelpEntry: {
            pack: string;
            display: string;
            description: string | null;
        };
        /** @description The alias and the format that a command matches. */
        AliasMatch: {
            actionalias: components["schemas"]["ActionAlias"];
            /** @description The format as the help shows it; empty if it is hidden there. */
            display: string;
            /** @description The pattern that matched. */
            representation: string;
        };
        /** @description A message from an action of the announcement runner. */
        AnnouncementEvent: {
            payload: unknown;
            trace_context: unknown;
        };
        /** @description An API key, without the key itself. */
        ApiKey: {
            id: string;
            /** @description Masked unless an administrator asks for secrets. */
            uid: string;
            user: string;
            /** @description Masked unless an administrator asks for secrets. */
            key_hash: string;
            /** @description Any notes of the key's creator. */
            metadata: {
                [key: string]: unknown;
            };
            created_at: string;
            enabled: boolean;
            /** @description The only webhooks that the key may send to. Without any, it has all rights of its user. */
            webhooks?: string[];
        };
        ApiVersion: {
            /** @description The StackStorm release that the API is compatible with. */
            version: string;
            docs_url: string;
        };
        ApplyChange: {
            operation: components["schemas"]["ApplyOperation"];
            kind: components["schemas"]["ManagedKind"];
            name: string;
            /** @description Lines for people. They contain no values of configurations. */
            details: string[];
        };
        /** @enum {string} */
        ApplyOperation: "add" | "change" | "remove";
        /** @description The differences between a manifest and the installation. */
        ApplyPlan: {
            /** @description Identifies the changes, and the state from which they start. */
            digest: string;
            changes: components["schemas"]["ApplyChange"][];
            /** @description Changes that were made outside of the manifest. */
            drift: string[];
            warnings: string[];
        };
        /** @description A request to plan or apply a manifest, which a node carries out in the background. */
        ApplyRun: {
            id: string;
            /** @description Name of the manifest. */
            name: string;
            user: string;
            created_at: string;
            status: components["schemas"]["ApplyStatus"];
            /** @description The run ends with its plan, and changes nothing. */
            dry_run: boolean;
            /** @description Null until the packs are fetched and checked. */
            plan: components["schemas"]["ApplyPlan"] | null;
            error: string | null;
        };
        /** @enum {string} */
        ApplyStatus: "queued" | "rolling_back" | "succeeded" | "failed" | "planning" | "applying" | "committed";
        /** @description The subject of an approval, and the decision once there is one. The execution's result has the same members. */
        Approval: {
            title: string;
            details: string;
            /** @description Has `details.txt` if `details` is only the start of the text. */
            files?: {
                [key: string]: components["schemas"]["FileRef"];
            };
            /** @description `false` if the user who started the workflow may not decide. */
            allow_requester: boolean;
            /** @description `true` only once a person has approved. */
            approved: boolean;
            decided_by: string | null;
            decided_at: string | null;
            comment: string | null;
        };
        AssignmentFile: {
            username: string;
            description: string | null;
            /** @default true */
            enabled: boolean;
            roles: string[];
            /**
             * @description `assignments/<file>.yaml`: the source of the assignments.
             * @default
             */
            file_path: string;
        };
        /** @description An entry of the audit log: a request, or several equal ones that followed each other at once. */
        AuditEntry: {
            id: string;
            /** @description Time at which the first of the requests was answered. */
            timestamp: string;
            /**
             * Format: uint64
             * @description Number of requests.
             */
            count: number;
            /** @description `X-Request-ID` of the first request. */
            request_id: string | null;
            event: components["schemas"]["AuditEvent"];
            outcome: components["schemas"]["AuditOutcome"];
            /** @description Caller; null if nobody was authenticated. */
            user: string | null;
            /** @description Address of the client; null for actions and sensors on the node's own host. */
            address: string | null;
            method: string;
            /** @description Pattern of the route, such as `/rules/{ref}`. */
            route: string;
            /** @description Kind of the resource, as in permissions: `rule`. */
            resource_type: string;
            /** @description Name, id or uid of the resource; null if the request names none. */
            resource: string | null;
            /** @description Version of the pack that the entry is about. */
            version?: string | null;
            /** @description The reason that the caller gave for overriding a window. */
            override_reason?: string | null;
            /** @description The intermediary that the caller has named. */
            via?: components["schemas"]["Via"] | null;
            /**
             * Format: uint16
             * @description HTTP status of the response.
             */
            status: number;
        };
        /** @enum {string} */
        AuditEvent: "sign_in" | "change" | "read";
        /** @enum {string} */
        AuditOutcome: "succeeded" | "failed" | "accepted" | "refused";
        Authentication: {
            method: components["schemas"]["AuthenticationMethod"];
            location: components["schemas"]["CredentialLocation"];
            /** @description Time at which the token expires, in whole seconds. */
            token_expire?: string | null;
        };
        /** @enum {string} */
        AuthenticationMethod: "authentication token" | "API key" | "none";
        BehaviorChange: {
            description: string;
            advice: string;
            /** @description Kinds and names, such as `rule shop.order`. */
            affected: string[];
        };
        /** @description An execution that holds a permit for which another one waits. */
        BlockingExecution: {
            id: string;
            /** @description Ref of the action. */
            action: string;
            start_timestamp: string;
        };
        BrowserSession: {
            /** @description Null without a valid credential. */
            user: components["schemas"]["SessionUser"] | null;
            ways: components["schemas"]["SignInMethods"];
        };
        /** @enum {string} */
        BulkChange: "cancel" | "pause" | "resume" | "rerun";
        BulkCount: {
            /**
             * Format: uint64
             * @description Number of executions that would be changed.
             */
            count: number;
            /**
             * Format: uint64
             * @description Number of others that match, but that the caller may not change.
             */
            not_permitted: number;
            /**
             * Format: uint64
             * @description Maximum number of executions that one request can change.
             */
            max: number;
        };
        /** @description An execution that could not be changed. */
        BulkFailure: {
            execution: string;
            reason: string;
        };
        /** @description A change of many executions, which continues after the request. */
        BulkOperation: {
            id: string;
            change: components["schemas"]["BulkChange"];
            user: string;
            created_at: string;
            /** @description Null until all executions are done, or a user stops the operation. */
            ended_at: string | null;
            /** Format: uint64 */
            total: number;
            /** Format: uint64 */
            changed: number;
            /** Format: uint64 */
            failed: number;
            /** @description The first 100 failures. */
            failures: components["schemas"]["BulkFailure"][];
        };
        /**
         * @description The state of a cell. Of several attempts that share a cell, the first in this order is shown.
         * @enum {string}
         */
        CellState: "running" | "not_started" | "succeeded" | "skipped" | "failed" | "unknown" | "waiting";
        /** @enum {string} */
        ChangedCollection: "actions" | "keys" | "packs" | "policies" | "rules" | "sensor_states" | "sensortypes" | "triggerinstances" | "triggertypes";
        ChangedFile: {
            /** @description Relative to the pack. */
            path: string;
            change: components["schemas"]["FileChangeKind"];
        };
        ChangedResource: {
            kind: components["schemas"]["PackResourceKind"];
            ref: string;
        };
        ChatRoute: {
            channel: string;
        };
        /** @enum {string} */
        CheckState: "ok" | "warning" | "failed";
        /** @description A permitted value of a parameter. */
        Choice: {
            /** @description A string, a number or a boolean. */
            value: unknown;
            /** @description Text to show instead of the value. */
            label?: string | null;
        };
        /** @description The permitted values of a parameter, in the order of their source. */
        Choices: {
            choices: components["schemas"]["Choice"][];
        };
        /**
         * @description The occasion on which a step runs, if it isn't a main step.
         * @enum {string}
         */
        CleanupKind: "on_failure" | "finally";
        /**
         * @description A part of a cluster that has members of its own.
         * @enum {string}
         */
        ClusterComponent: "raft" | "store" | "bus" | "workflow" | "failover" | "coordinator";
        ClusterMember: {
            /** @default  */
            name: string;
            /** @default  */
            id: string;
            /** @default null */
            address: string | null;
            /**
             * @description `false` for a learner.
             * @default false
             */
            voter: boolean;
            /**
             * @description The node had contact with the member recently. Followers have contact with each other only now and then.
             * @default false
             */
            reachable: boolean;
            /**
             * Format: uint64
             * @description Number of log entries that the member lacks, if the node that answers leads.
             * @default null
             */
            lag: number | null;
            /**
             * Format: uint64
             * @description Milliseconds since the last contact.
             * @default null
             */
            last_contact_ms: number | null;
            /**
             * @default {
             *       "command": 1,
             *       "snapshot": 1,
             *       "wire": 1
             *     }
             */
            reads: components["schemas"]["FormatVersions"];
        };
        /** @description A member of the group, with what it has reported about itself. */
        ClusterNode: {
            name: string;
            address: string | null;
            is_leader: boolean;
            is_voter: boolean;
            /**
             * Format: uint64
             * @description Number of log entries that the node lacks, if the node that answers leads.
             */
            lag: number | null;
            /** @description The node has a session that isn't suspended. */
            is_up: boolean;
            is_draining: boolean;
            /** @description Null unless the node is cordoned. */
            cordon: components["schemas"]["NodeCordon"] | null;
            /** @description Null for a node without a session. */
            roles: string[] | null;
            /** @description Null if the node has reported nothing: earlier releases don't. */
            state: components["schemas"]["ReportedNodeState"] | null;
        };
        /** @description The group of nodes, as the node that answers sees it. It may be out of date unless that node leads. */
        ClusterStatus: {
            /**
             * @description Id of the cluster.
             * @default
             */
            cluster: string;
            /**
             * @description Name of the node that answers.
             * @default
             */
            node: string;
            /** @default  */
            node_id: string;
            /**
             * @description Name of the leader, or its id if the name isn't known.
             * @default null
             */
            leader: string | null;
            /**
             * @description The node leads, and has committed an entry in its term.
             * @default false
             */
            is_leader: boolean;
            /**
             * Format: uint64
             * @default 0
             */
            term: number;
            /**
             * Format: uint64
             * @description Index of the last entry in the log.
             * @default null
             */
            last_index: number | null;
            /**
             * Format: uint64
             * @default null
             */
            committed: number | null;
            /**
             * Format: uint64
             * @default null
             */
            applied: number | null;
            /**
             * Format: uint64
             * @description Last index in the snapshot.
             * @default null
             */
            snapshot: number | null;
            /**
             * @description The same on all nodes with the same `applied`.
             * @default
             */
            state_hash: string;
            /**
             * @description Pairs of an earlier index and its hash, oldest first.
             * @default []
             */
            past_hashes: [
                number,
                string
            ][];
            /**
             * Format: uint16
             * @description The version of commands that all members agreed on.
             * @default 0
             */
            version: number;
            /** @default [] */
            members: components["schemas"]["ClusterMember"][];
            /** @default [] */
            sessions: components["schemas"]["NodeSession"][];
            /** @default [] */
            duties: components["schemas"]["DutyAssignment"][];
            /**
             * @description Sensors, each with its node.
             * @default []
             */
            partitions: components["schemas"]["SensorAssignment"][];
            /**
             * @description Duties and sensors that the node itself may use at this moment.
             * @default []
             */
            leases: components["schemas"]["NodeLease"][];
            /**
             * @description Number of log entries that each member lacks, by name. Only the leader knows it.
             * @default {}
             */
            lag: {
                [key: string]: number;
            };
            /**
             * @description Always null.
             * @default null
             */
            content: null;
            /**
             * @description Lengths in bytes of the values that the members agreed on, by name.
             * @default {}
             */
            agreed: {
                [key: string]: number;
            };
            /**
             * Format: uint
             * @description Number of policy keys with a holder or waiter.
             * @default 0
             */
            permit_keys: number;
            /**
             * @description Reason why the group doesn't work on this node at the moment.
             * @default null
             */
            trouble: string | null;
        };
        /** @description Executions that haven't completed. */
        ClusterWork: {
            /** @description Number of executions by status, up to 100,000 each. */
            counts: {
                /** Format: uint64 */
                abandoned?: number;
                /** Format: uint64 */
                canceled?: number;
                /** Format: uint64 */
                canceling?: number;
                /** Format: uint64 */
                delayed?: number;
                /** Format: uint64 */
                failed?: number;
                /** Format: uint64 */
                paused?: number;
                /** Format: uint64 */
                pausing?: number;
                /** Format: uint64 */
                pending?: number;
                /** Format: uint64 */
                requested?: number;
                /** Format: uint64 */
                resuming?: number;
                /** Format: uint64 */
                running?: number;
                /** Format: uint64 */
                scheduled?: number;
                /** Format: uint64 */
                succeeded?: number;
                /** Format: uint64 */
                timeout?: number;
            };
            /** @description The execution that has waited longest for its start. */
            oldest: components["schemas"]["OldestWaitingExecution"] | null;
        };
        /** @description Notice that a list has changed. Only clients that use `every` can receive it. */
        CollectionChangeEvent: {
            collection: components["schemas"]["ChangedCollection"];
        };
        ComponentRedundancy: {
            component: components["schemas"]["ClusterComponent"];
            /** @description Name for people, such as `MongoDB`. */
            title: string;
            state: components["schemas"]["RedundancyState"];
            summary: string;
            /** @description The next step; null if there is nothing to do. */
            advice: string | null;
            members: components["schemas"]["MemberHealth"][];
        };
        /** @description Configured values of a pack. May contain Jinja expressions that refer to the datastore. */
        Config: {
            id: string;
            pack: string;
            /** @default {} */
            values: {
                [key: string]: unknown;
            };
        };
        /** @description Content of a pack's `config.schema.yaml`. */
        ConfigSchema: {
            id: string;
            pack: string;
            /** @default {} */
            attributes: {
                [key: string]: unknown;
            };
        };
        ContextChainTask: {
            name?: string | null;
        };
        /** @description A resource that led to an execution. */
        ContextLink: {
            id?: string | null;
            name?: string | null;
        };
        ContextParent: {
            execution_id?: string | null;
            user?: string | null;
        };
        /** @description The execution that was re-run. */
        ContextRerun: {
            /** @description Id of the original execution. */
            ref?: string | null;
            tasks?: string[] | null;
            reset?: string[] | null;
            failed_only?: boolean | null;
            after_rollback?: components["schemas"]["AfterRollback"] | null;
            /** @description Steps of child workflows from which these start again after their rollbacks. */
            restarts?: string[] | null;
            /** @description Ref of the rule whose unsuccessful run this repeats without changes. */
            rule?: string | null;
        };
        ContextTask: {
            task_name?: string | null;
            /** @description The same for all items and retries of one task instance. */
            task_execution_id?: string | null;
            /** Format: uint64 */
            item_id?: number | null;
        };
        /** @description The trace that an execution belongs to. */
        ContextTrace: {
            id_?: string | null;
            trace_tag?: string | null;
        };
        /** @description A new API key. No later response contains the key. */
        CreatedApiKey: {
            id: string;
            uid: string;
            user: string;
            metadata: {
                [key: string]: unknown;
            };
            created_at: string;
            enabled: boolean;
            webhooks?: string[];
            /** @description Null for a key that was imported by its hash. */
            key: string | null;
        };
        /**
         * @description The part of the request that contained the credential. A cookie counts as a header.
         * @enum {string}
         */
        CredentialLocation: "header" | "query" | "none";
        CurrentUser: {
            username: string;
            authentication: components["schemas"]["Authentication"];
            rbac: components["schemas"]["CurrentUserRoles"];
        };
        CurrentUserRoles: {
            /** @description Role-based access control is enabled. */
            enabled: boolean;
            roles: string[];
            is_admin: boolean;
        };
        /** @description State of something that a node depends on. */
        Dependency: {
            name: string;
            ready: boolean;
            /** @description Why it isn't ready, or a short fact about it. */
            detail: string;
            warning?: components["schemas"]["NodeWarning"] | null;
        };
        /**
         * @description Work that exactly one node does at a time.
         * @enum {string}
         */
        Duty: "timers" | "garbage-collector" | "backup-scheduler" | "chatops";
        DutyAssignment: {
            duty: components["schemas"]["Duty"];
            /** Format: uint64 */
            epoch: number;
            /** @description Name of the node that holds the duty. */
            holder: string | null;
            /** @description Name of the node that takes the duty over. */
            handing_to: string | null;
        };
        EnforcedAction: {
            ref?: string | null;
            /** @description Schemas of the action's parameters. */
            parameters?: {
                [key: string]: unknown;
            } | null;
        };
        /** @description Some attributes of the execution; none if there is no execution, or if the caller may not view it. */
        EnforcedExecution: {
            id?: string | null;
            status?: components["schemas"]["Status"] | null;
            start_timestamp?: string | null;
            action?: components["schemas"]["EnforcedAction"] | null;
            runner?: components["schemas"]["EnforcedRunner"] | null;
            /** @description Secrets are masked. */
            parameters?: components["schemas"]["ExecutionParameters"] | null;
        };
        /** @description The trigger instance; an empty object if it has been deleted, or if the caller may not view it. */
        EnforcedInstance: components["schemas"]["TriggerInstance"] | Record<string, unknown>;
        /** @description Names of the enforced rule. */
        EnforcedRule: {
            ref: string;
            id: string;
            uid: string;
        };
        EnforcedRunner: {
            name?: string | null;
            /** @description Schemas of the runner's parameters. */
            runner_parameters?: {
                [key: string]: unknown;
            } | null;
        };
        /** @description Outcome of a rule enforcement. */
        EnforcementStatus: "failed" | "succeeded" | "suppressed" | "deferred" | string;
        /** @description The reason why a request failed. */
        Error: {
            /** @description Id of the existing resource that caused a 409; null if it is unknown. */
            "conflict-id"?: string | null;
            faultstring: string;
            /** @description Name of the invalid field or parameter. */
            field?: string | null;
            /** @description The missing permission that caused a 403, such as `action_execute`. */
            permission?: string | null;
        };
        /** @description The value of an expression, or the reason why it has none. */
        Evaluation: {
            value: unknown;
        } | {
            error: string;
        };
        /** @description One requested run of an action. Attributes that are empty, zero or `false` are absent. */
        Execution: {
            id: string;
            status: components["schemas"]["Status"];
            /** @description Time of the request. */
            start_timestamp: string;
            end_timestamp?: string | null;
            /** Format: double */
            elapsed_seconds?: number | null;
            /** @description Absent only if its snapshot is lost; `liveaction.action` always has the ref. */
            action?: components["schemas"]["ActionSnapshot"] | null;
            runner?: components["schemas"]["RunnerSnapshot"] | null;
            liveaction: components["schemas"]["LiveAction"];
            parameters?: components["schemas"]["ExecutionParameters"] | null;
            context?: components["schemas"]["ExecutionContext"] | null;
            /** @description Every status that the execution has had, oldest first. */
            log?: components["schemas"]["StatusChange"][];
            /**
             * Format: uint64
             * @description Size of the result as JSON, in bytes.
             */
            result_size?: number | null;
            /**
             * Format: uint64
             * @description Milliseconds between the request and the earliest start.
             */
            delay?: number | null;
            /** @description The pool that runs it; absent for the default pool. */
            pool?: string | null;
            /** @description The hosts on which it acts. */
            hosts?: string[];
            /** @description Set if it acts on more hosts than can be recorded. */
            hosts_truncated?: boolean | null;
            /** @description Members of its groups that were left out, such as for maintenance. */
            skipped_hosts?: string[];
            /** @description The protected hosts that a loop of its cleanup has left out, each with the reason. */
            skipped_by_cleanup?: {
                [key: string]: string;
            };
            /** @description The users who approved it: by a policy, earlier in a workflow above it, or in one of its own tasks. */
            approved_by?: string[];
            /** @description For a task with `hosts`: the ref of the outermost workflow. */
            root_action?: string | null;
            /** @description The workflow execution of which this one is a task. */
            parent?: string | null;
            workflow_execution?: string | null;
            task_execution?: string | null;
            /** @description The execution's page in the web UI. */
            web_url: string;
            /** @description The rule that started the execution. */
            rule?: components["schemas"]["RuleSnapshot"] | null;
            trigger?: components["schemas"]["TriggerSnapshot"] | null;
            trigger_type?: components["schemas"]["TriggerTypeSnapshot"] | null;
            trigger_instance?: components["schemas"]["TriggerInstanceSnapshot"] | null;
            /** @description Any value. Lists contain a large one only if `include_attributes` names it. */
            result?: unknown;
            /** @description Executions of a workflow's tasks, oldest first. */
            children?: string[];
        };
        /** @description Origin of an execution, and who changed its status. A request may add any other keys. */
        ExecutionContext: {
            /** @description The user for whom the execution runs. */
            user?: string | null;
            /** @description The author of the chat command that started it. */
            api_user?: string | null;
            /** @description The channel of that command. */
            source_channel?: string | null;
            /** @description The action alias of that command. */
            action_alias_ref?: components["schemas"]["ContextLink"] | null;
            /** @description The action's pack. */
            pack?: string | null;
            rule?: components["schemas"]["ContextLink"] | null;
            trigger_instance?: components["schemas"]["ContextLink"] | null;
            trace_context?: components["schemas"]["ContextTrace"] | null;
            /** @description Context of the parent workflow. */
            parent?: components["schemas"]["ContextParent"] | null;
            /** @description Place of the execution in an Orquesta workflow. */
            orquesta?: components["schemas"]["ContextTask"] | null;
            /** @description Place of the execution in a Mistral workflow. */
            mistral?: components["schemas"]["ContextTask"] | null;
            /** @description The execution's task in an action chain, as the chain defines it. */
            chain?: components["schemas"]["ContextChainTask"] | null;
            /** @description Id of the workflow that the execution runs. */
            workflow_execution?: string | null;
            "re-run"?: components["schemas"]["ContextRerun"] | null;
            /** @description State of policies, such as the number of retries. */
            policies?: {
                [key: string]: unknown;
            } | null;
            /** @description The user and the roles whose permissions were checked. */
            rbac?: {
                [key: string]: unknown;
            } | null;
            paused_by?: string | null;
            /** @description The user who resumed the workflow or responded to the inquiry. */
            resumed_by?: string | null;
            cancelled_by?: string | null;
        } & {
            [key: string]: unknown;
        };
        /** @description The script or workflow that an execution ran, as it was then. */
        ExecutionDefinition: {
            /** @description Path within the pack, or `draft` for a definition that wasn't saved. */
            path: string;
            /** @description Null if the file is too large or not text. */
            text: string | null;
            /** @description The pack's revision at that time; null for a draft, and if the pack has no revisions. */
            revision: string | null;
            /** @description The pack still has that revision. */
            is_current: boolean;
        };
        /** @description An entry of a list of executions: with `view=row` a row. */
        ExecutionEntry: components["schemas"]["Execution"] | components["schemas"]["ExecutionRow"];
        /** @description A file that an execution received, or that it or one of its tasks wrote. */
        ExecutionFile: {
            $file: string;
            name: string;
            /**
             * Format: uint64
             * @description In bytes.
             */
            size: number;
            /** @description Set if a secret script has written the file. It is stored encrypted, and can't be downloaded. */
            secret?: boolean;
            kind: components["schemas"]["FileKind"];
            /** @description The execution that received or wrote it. */
            execution: string;
        };
        /** @description Up to 1,000 values of each requested filter. Null stands for executions that no rule started. */
        ExecutionFilterValues: {
            action?: string[] | null;
            status?: string[] | null;
            rule?: (string | null)[] | null;
            runner?: string[] | null;
            trigger?: (string | null)[] | null;
            trigger_type?: (string | null)[] | null;
            user?: string[] | null;
        };
        /** @description Parameters of an execution. Secret ones are masked unless an administrator asks for secrets. */
        ExecutionParameters: {
            [key: string]: unknown;
        } | string;
        /** @description The outcome of a request that is checked, but not carried out. */
        ExecutionPreview: {
            /** @description The hosts that its parameters name. A workflow's tasks may reach others. */
            hosts: string[];
            /** @description `true` if the execution would wait for an approval before it starts. */
            needs_approval: boolean;
            /** @description The policies on the execution's hosts that would delay it. */
            protections: components["schemas"]["HostProtection"][];
            /** @description A sentence for each approval and closed window that it would have to pass. */
            waits: string[];
        };
        /** @description An execution that is linked to another by a re-run. */
        ExecutionRerunLink: {
            id: string;
            status: components["schemas"]["Status"];
            start_timestamp: string;
        };
        /** @description An execution as lists and timelines show it, without its result and the resources that it ran with. */
        ExecutionRow: {
            id: string;
            status: components["schemas"]["Status"];
            /** @description Ref of the action. */
            action: string;
            is_workflow: boolean;
            /** @description The first parameters as one line, or an inquiry's question. */
            about: string;
            /** @description The line of a failed execution's result that best explains the failure. */
            error: string | null;
            start_timestamp: string;
            end_timestamp: string | null;
            user: string;
            /** @description Ref of the rule that started the execution. */
            rule: string | null;
            /** @description The pool that runs it; absent for the default pool. */
            pool?: string | null;
            /** @description The first of the hosts on which it acts. */
            hosts?: string[];
            /** @description Set if it has more hosts than the row names. */
            has_more_hosts?: boolean;
            /** @description The users who approved it: by a policy, earlier in a workflow above it, or in one of its own tasks. */
            approved_by?: string[];
            /** @description For a task with `hosts`: the ref of the outermost workflow. */
            root_action?: string | null;
            parent: string | null;
            task: components["schemas"]["ExecutionTask"] | null;
            /** @description Every status that the execution has had, oldest first. */
            log: components["schemas"]["StatusChange"][];
        };
        /** @description The state of each host or other item after an execution and the executions that it continues. */
        ExecutionTable: {
            /** @description The steps in order. A nested list or a child workflow has a column for each of its steps. */
            columns: components["schemas"]["TableColumn"][];
            /** @description A page of the rows, in the order of their states, with failures first. Empty if there are no items or hosts. */
            rows: components["schemas"]["TableRow"][];
            /**
             * Format: uint64
             * @description Number of rows that the query selects, on all pages.
             */
            total: number;
            /** @description Number of all rows by state, whatever the query. It has only the states that occur. */
            counts: {
                [key: string]: number;
            };
            /**
             * @description The outcomes of all failed rows, whatever the query.
             * @default {
             *       "rolled_back": 0,
             *       "rollback_failed": 0,
             *       "unreached": 0
             *     }
             */
            failures: components["schemas"]["FailureCounts"];
            /** @description `true` if there are rows, and all of them are hosts. */
            has_only_hosts: boolean;
            /** @description The execution of which this one is a re-run. */
            rerun_of?: components["schemas"]["ExecutionRerunLink"] | null;
            /** @description The re-runs of this execution and of its re-runs, oldest first. The table doesn't include their work. */
            reruns: components["schemas"]["ExecutionRerunLink"][];
            /** @description A sentence for each thing that the table leaves out. Usually empty. */
            omissions: string[];
        };
        /** @description Place of an execution in its parent workflow. */
        ExecutionTask: {
            name: string | null;
            /** @description The same for all items and retries of one task instance. */
            instance: string | null;
            /**
             * Format: uint64
             * @description Index of the item, in a task with items.
             */
            item: number | null;
        };
        /** @description The condition that each tick of a timer's rule has to meet. A tick that doesn't is late. */
        Expectation: {
            /** @description Time from the tick until its run must have succeeded. */
            success_within: string;
        };
        ExportedPack: {
            pack: string;
            /** @description Without compiled Python and the files of git. */
            files: components["schemas"]["TransferredFile"][];
            /** @description Edits since the installation; null if the pack has no revisions. */
            drift: components["schemas"]["ChangedFile"][] | null;
            /** @description Sentences about the parts of the installed pack that the files don't contain. */
            omitted?: string[];
        };
        /** @description A test that repeats an execution. Secrets are masked. */
        ExportedTest: {
            pack: string;
            /** @description Suggested path in the pack. */
            path: string;
            /** @description Text of the file. */
            content: string;
            /** @description Ways in which the test differs from the execution. */
            warnings: string[];
        };
        /** @enum {string} */
        ExpressionLanguage: "yaql" | "jinja";
        FailedHost: {
            name: string;
            cause: string | null;
        };
        /** @description Numbers of failed rows. Each row counts at most once. */
        FailureCounts: {
            /** Format: uint64 */
            rolled_back: number;
            /** Format: uint64 */
            rollback_failed: number;
            /**
             * Format: uint64
             * @description The rows with `failed_cleanup`, unless their rollback has failed too.
             */
            cleanup_failed?: number;
            /**
             * Format: uint64
             * @description The rows with `is_unreached`, whatever their rollback.
             */
            unreached: number;
        };
        /**
         * @description The part of a workflow that has failed.
         * @enum {string}
         */
        FailureOrigin: "transition" | "fail_command";
        /** @description The cause of a failure, with secrets masked. For a workflow, it describes the first failed task, even a nested one. */
        FailureSummary: {
            /** @description One line. */
            cause: string;
            /** @description The failed task of the workflow, then that of its child workflow, and so on. */
            tasks: string[];
            /** Format: int64 */
            exit_code: number | null;
            /** @description For an HTTP action: the URL without credentials and query, after the method if one was given. */
            request?: string | null;
            /** @description The last lines, as a terminal would show them. */
            stdout: string;
            stderr: string;
            /** @description The first 1,000 failed hosts of all tasks and items. The first 20 have their causes. */
            hosts: components["schemas"]["FailedHost"][];
            /** @description Set if a task of `on_failure` or `finally` has failed, also in a nested workflow. */
            has_failed_cleanup?: boolean;
            /** @description Set if the workflow failed outside of its tasks' actions. */
            origin?: components["schemas"]["FailureOrigin"] | null;
        };
        /** @enum {string} */
        FileChangeKind: "added" | "changed" | "removed";
        /** @description A file that differs between a revision and the current one. */
        FileDifference: {
            path: string;
            /** @description `false` if the file is binary or too long to show; both texts are null then. */
            text: boolean;
            /** @description Null if the revision doesn't have the file. */
            before: string | null;
            /** @description Null if the current revision doesn't have the file. */
            after: string | null;
        };
        /**
         * @description How an execution came to have a file.
         * @enum {string}
         */
        FileKind: "input" | "output";
        /** @description The value that stands for a file in parameters and results. */
        FileRef: {
            $file: string;
            name: string;
            /**
             * Format: uint64
             * @description In bytes.
             */
            size: number;
            /** @description Set if a secret script has written the file. It is stored encrypted, and can't be downloaded. */
            secret?: boolean;
        };
        /** @description Highest versions of the consensus group's formats that a node can read. */
        FormatVersions: {
            /** Format: uint16 */
            command: number;
            /** Format: uint16 */
            snapshot: number;
            /** Format: uint16 */
            wire: number;
        };
        /** @description Number of executions by start time. */
        Histogram: {
            start: string;
            end: string;
            /**
             * Format: int64
             * @description Length of a bar.
             */
            seconds: number;
            /** @description In the order of time, without empty ones. */
            bars: components["schemas"]["HistogramBar"][];
        };
        HistogramBar: {
            start: string;
            /** @description Number of executions by status or by action ref. */
            counts: {
                [key: string]: number;
            };
        };
        /** @enum {string} */
        HistoryKind: "executions" | "trigger-instances" | "rule-enforcements" | "tokens";
        /** @description The machine and the account that a host's name stands for. */
        Host: {
            id: string;
            name: string;
            created_at: string;
            /** @description The host's name by default. */
            address?: string | null;
            /** Format: uint16 */
            port?: number | null;
            user?: string | null;
            /** @default [] */
            groups: string[];
            /** @description Name of the stored SSH key with which Squall logs in. */
            key?: string | null;
            /** @description The manifest that manages the host, or `inventory:NAME`. */
            source?: string | null;
            /**
             * @description The keys with which the host may identify itself.
             * @default []
             */
            host_keys: components["schemas"]["HostKey"][];
            /** @description The key that the host presented at the last connection, if it was rejected. */
            rejected_key?: components["schemas"]["HostKey"] | null;
            maintenance?: components["schemas"]["Maintenance"] | null;
        };
        HostAccess: {
            kind: components["schemas"]["HostAccessKind"];
            name: string;
            /** @description The selector that covers the host. */
            through: string;
            /** @description For a team, those of its actions. */
            permissions: string[];
            /** @description The users who have the role, or the team's maintainers and operators. */
            users: string[];
        };
        /** @enum {string} */
        HostAccessKind: "team" | "role";
        /** @description A group or host that a run may use. */
        HostChoice: {
            selector: string;
            /**
             * Format: uint
             * @description Number of its hosts.
             */
            hosts: number;
            /**
             * Format: uint
             * @description Number of those that are in maintenance.
             */
            in_maintenance: number;
        };
        /** @description The machine and the account that a host's name stands for. */
        HostDetails: {
            id: string;
            name: string;
            created_at: string;
            /** @description The host's name by default. */
            address?: string | null;
            /** Format: uint16 */
            port?: number | null;
            user?: string | null;
            /** @default [] */
            groups: string[];
            /** @description Name of the stored SSH key with which Squall logs in. */
            key?: string | null;
            /** @description The manifest that manages the host, or `inventory:NAME`. */
            source?: string | null;
            /**
             * @description The keys with which the host may identify itself.
             * @default []
             */
            host_keys: components["schemas"]["HostKey"][];
            /** @description The key that the host presented at the last connection, if it was rejected. */
            rejected_key?: components["schemas"]["HostKey"] | null;
            maintenance?: components["schemas"]["Maintenance"] | null;
            /** @description Those who have rights on the host, besides administrators. Null without RBAC, when all users have all rights. */
            access: components["schemas"]["HostAccess"][] | null;
            /** @description The caller may start and end its maintenance. */
            can_maintain: boolean;
            /** @description The caller may test its login. */
            can_test: boolean;
            /** @description Null unless a run with the policy `action.concurrency.host` has locked the host. */
            lock: components["schemas"]["HostLock"] | null;
            last_test?: components["schemas"]["LastLoginTest"] | null;
            protection?: components["schemas"]["HostPolicy"][];
        };
        HostKey: {
            /** @description As `ssh-keygen -l` prints it: `SHA256:…`. */
            fingerprint: string;
            /** @description Such as `ssh-ed25519`. Unknown until the host has presented the key. */
            algorithm?: string | null;
        };
        HostLock: {
            /** @description The execution that uses the host, or whose work may still run there. Null if the caller may not view it. */
            execution: string | null;
            since: string;
            /** @description The reason, for people. */
            message: string;
            /** @description Work that has ended may still run on the host. The lock stays until Squall sees its end, or a person releases it. */
            is_kept: boolean;
            /** @description The caller may release it now. */
            can_release: boolean;
        };
        /** @description An enabled policy that protects a host. */
        HostPolicy: {
            /** @description Ref of the policy. */
            policy: string;
            kind: components["schemas"]["ProtectionKind"];
            /** @description The selector that covers the host. */
            through: string;
            /** @description A description of the policy's effect, for display. */
            description: string;
        };
        /** @description A policy that holds up a run because of its hosts. */
        HostProtection: {
            /** @description Ref of the policy. */
            policy: string;
            kind: components["schemas"]["ProtectionKind"];
            /** @description Names of the run's registered hosts that the policy protects. */
            hosts: string[];
            /** @description For a window: its next opening. */
            opens_at?: string | null;
            /**
             * @description `true` for a window that cancels the run instead of delaying it.
             * @default false
             */
            cancels: boolean;
        };
        IndexCounts: {
            /** Format: uint */
            count: number;
            /** Format: uint */
            valid: number;
            /** Format: uint */
            invalid: number;
            /** @description Number of indexes for each kind of error that has occurred. */
            errors: {
                /** Format: uint */
                empty?: number;
                /** Format: uint */
                malformed?: number;
                /** Format: uint */
                "other errors"?: number;
                /** Format: uint */
                unresponsive?: number;
            };
            status: components["schemas"]["IndexStatus"][];
        };
        /** @enum {string} */
        IndexErrorKind: "unresponsive" | "malformed" | "empty" | "other errors";
        /** @description Outcome of reading one index. */
        IndexStatus: {
            /** @description Without credentials. */
            url: string;
            /**
             * Format: uint
             * @description Number of packs in the index.
             */
            packs: number;
            message: string;
            error: components["schemas"]["IndexErrorKind"] | null;
        };
        /** @description An entry of an index, unchecked and unchanged. These are its usual fields. */
        IndexedPack: {
            ref?: string;
            name?: string;
            description?: string;
            version?: string;
            author?: string;
            email?: string;
            repo_url?: string;
            keywords?: string[];
        } & {
            [key: string]: unknown;
        };
        IndexedPackCount: {
            /**
             * Format: uint
             * @description Number of different packs in all indexes.
             */
            count: number;
        };
        /** @description The workflow that waits for an inquiry. */
        InquiringWorkflow: {
            /** @description Id of the workflow's execution. */
            id: string;
            /** @description Ref of the workflow's action. */
            action: string;
            /** @description Name of the task that asks. */
            task: string | null;
        };
        /** @description An execution that waits for a person's response. */
        Inquiry: {
            /** @description Id of the execution. */
            id: string;
            /** @description Any text by which rules can tell inquiries apart. */
            route: string;
            /** @description Minutes until the inquiry expires. It doesn't expire unless the number is positive. */
            ttl: number | null;
            /** @description The users who may respond; if empty, all. */
            users: string[];
            /** @description The roles of which a user needs one to respond; if empty, none is needed. */
            roles: string[];
            /** @description JSON Schema of the response. */
            schema: {
                [key: string]: unknown;
            };
            /** @description Present if the inquiry is an approval. */
            approval?: components["schemas"]["Approval"] | null;
            /** @description For an approval: the execution that it is about. Those who may decide can download its files until the decision. */
            subject?: string | null;
            /** @description For an approval: the person who asked, or else the user whom the work runs as. */
            requested_by?: string | null;
            /** @description For an approval that a policy on hosts has requested: the policy, and all hosts that the approval covers. */
            protection?: components["schemas"]["HostProtection"] | null;
        };
        /** @description An entry of a list: a row with `view=row`, otherwise only the inquiry. */
        InquiryEntry: components["schemas"]["InquiryRow"] | components["schemas"]["Inquiry"];
        InquiryResponse: {
            /** @description Id of the inquiry. In a request, the id in the path takes precedence. */
            id: string;
            /** @description Has to fit the inquiry's schema. */
            response: {
                [key: string]: unknown;
            };
        };
        /** @description An inquiry with what people need to know before they respond. */
        InquiryRow: {
            /** @description Id of the execution. */
            id: string;
            /** @description Any text by which rules can tell inquiries apart. */
            route: string;
            /** @description Minutes until the inquiry expires. It doesn't expire unless the number is positive. */
            ttl: number | null;
            /** @description The users who may respond; if empty, all. */
            users: string[];
            /** @description The roles of which a user needs one to respond; if empty, none is needed. */
            roles: string[];
            /** @description JSON Schema of the response. */
            schema: {
                [key: string]: unknown;
            };
            /** @description Present if the inquiry is an approval. */
            approval?: components["schemas"]["Approval"] | null;
            /** @description For an approval: the execution that it is about. Those who may decide can download its files until the decision. */
            subject?: string | null;
            /** @description For an approval: the person who asked, or else the user whom the work runs as. */
            requested_by?: string | null;
            /** @description For an approval that a policy on hosts has requested: the policy, and all hosts that the approval covers. */
            protection?: components["schemas"]["HostProtection"] | null;
            /** @description The title of an approval, or the descriptions in the schema, as one line. */
            question: string;
            /** @description Status of the execution. */
            status: components["schemas"]["Status"];
            completed_at: string | null;
            responded_by: string | null;
            asked_at: string;
            expires_at: string | null;
            asked_by: string | null;
            workflow: components["schemas"]["InquiringWorkflow"] | null;
            /** @description Ids of all workflow executions above a pending inquiry, from its parent to the root. */
            ancestors?: string[];
            /** @description `true` if the caller may respond. */
            may_answer: boolean;
        };
        /**
         * @description Progress of a trigger instance through the rules engine.
         * @enum {string}
         */
        InstanceStatus: "pending" | "processing" | "processed" | "processing_failed";
        /** @description A rule's type or its action, with parameters. */
        Invocation: {
            ref: string;
            /** @default {} */
            parameters: {
                [key: string]: unknown;
            };
            /** @description For an action: the pool that runs it, as a name or a template. */
            pool?: string | null;
        };
        /** @description Progress of a key rotation. Send an empty object to begin, and then each response until `done` is `true`. */
        KeyRotation: {
            /** @default false */
            done: boolean;
            /**
             * Format: uint64
             * @description Number of documents that were encrypted again.
             * @default 0
             */
            changed: number;
            /**
             * @description Nodes that have to take over the key file before the rotation goes on.
             * @default []
             */
            waits_for: string[];
            /** @default false */
            has_begun: boolean;
            /** @default null */
            walk: components["schemas"]["RotationWalk"] | null;
        };
        KeyValuePair: {
            id: string;
            uid: string;
            name: string;
            description?: string | null;
            value: string;
            /** @description The value is stored encrypted. */
            secret: boolean;
            scope: components["schemas"]["Scope"];
            expire_timestamp?: string | null;
            /** @description `value` is the ciphertext. */
            encrypted: boolean;
            /** @description Owner of a key in the user scope. */
            user?: string | null;
        };
        /** @description The latest test of a host's login. A change of its address, port, user or key discards the test. */
        LastLoginTest: {
            at: string;
            /** @description The node that made the test. */
            node: string;
            /** @description Absent if the login worked. */
            failed_step?: components["schemas"]["LoginStep"] | null;
            /** @description The message of that step, if the caller may test the login. */
            cause?: string | null;
        };
        /** @description A user whom roles will limit. */
        LimitedUser: {
            name: string;
            /** @description Without a role, the user loses all access. */
            roles: string[];
            /**
             * Format: uint
             * @description Number of enabled API keys, which have the user's permissions.
             */
            api_keys: number;
            /** @description Enabled rules that the user saved. They can use only the datastore keys and pools that the user may. */
            rules: string[];
            /** @description The user has unfinished executions, to which the same applies. */
            has_unfinished_executions: boolean;
        };
        ListedFile: {
            /** @description Relative to the pack. */
            path: string;
            /**
             * Format: uint64
             * @description In bytes.
             */
            size: number;
        };
        /** @description The machine and the account that a host's name stands for. */
        ListedHost: {
            id: string;
            name: string;
            created_at: string;
            /** @description The host's name by default. */
            address?: string | null;
            /** Format: uint16 */
            port?: number | null;
            user?: string | null;
            /** @default [] */
            groups: string[];
            /** @description Name of the stored SSH key with which Squall logs in. */
            key?: string | null;
            /** @description The manifest that manages the host, or `inventory:NAME`. */
            source?: string | null;
            /**
             * @description The keys with which the host may identify itself.
             * @default []
             */
            host_keys: components["schemas"]["HostKey"][];
            /** @description The key that the host presented at the last connection, if it was rejected. */
            rejected_key?: components["schemas"]["HostKey"] | null;
            maintenance?: components["schemas"]["Maintenance"] | null;
            last_test?: components["schemas"]["LastLoginTest"] | null;
            /**
             * @description The host is locked, because work that has ended may still run there.
             * @default false
             */
            has_kept_lock: boolean;
            protection?: components["schemas"]["HostPolicy"][];
        };
        /** @description The request of an execution. */
        LiveAction: {
            id: string;
            /** @description Ref of the action. */
            action: string;
            action_is_workflow: boolean;
            parameters: components["schemas"]["ExecutionParameters"];
            callback: {
                [key: string]: unknown;
            };
            runner_info: components["schemas"]["RunnerInfo"];
            /** @description Notifications, as in the definition of an action. */
            notify?: unknown;
        };
        /** @description A live action as the stream shows it. */
        LiveActionEvent: {
            status: components["schemas"]["Status"];
            start_timestamp: string;
            end_timestamp?: string | null;
            id: string;
            /** @description Ref of the action. */
            action: string;
            action_is_workflow: boolean;
            parameters: components["schemas"]["ExecutionParameters"];
            callback: {
                [key: string]: unknown;
            };
            runner_info: components["schemas"]["RunnerInfo"];
            /** @description Notifications, as in the definition of an action. */
            notify?: unknown;
            context: components["schemas"]["ExecutionContext"];
            /**
             * Format: uint64
             * @description Milliseconds between the request and the earliest start.
             */
            delay?: number | null;
            workflow_execution?: string | null;
            task_execution?: string | null;
            /** @description The result as JSON text; of a large one only its beginning, as `preview`. */
            result: string;
        };
        LoginCheck: {
            step: components["schemas"]["LoginStep"];
            state: components["schemas"]["CheckState"];
            message: string;
            /** @description Advice for a warning or failure. */
            advice?: string | null;
        };
        /**
         * @description In the order in which they are tried.
         * @enum {string}
         */
        LoginStep: "name" | "jump_host" | "connection" | "host_key" | "login" | "sudo" | "node_key";
        LoginTest: {
            /** @description The node that made the test. */
            node: string;
            /** @description Commands can run on the host. */
            succeeded: boolean;
            /** @description They end with the first failure. */
            checks: components["schemas"]["LoginCheck"][];
        };
        MailRoute: {
            url: string;
            username?: string | null;
            password?: string | null;
            from: string;
            to: string[];
            ca_cert?: string | null;
        };
        Maintenance: {
            reason: string;
            user: string;
            since: string;
            /** @description Without it, the maintenance lasts until somebody ends it. */
            until?: string | null;
        };
        /**
         * @description Kinds of resources that a manifest lists.
         * @enum {string}
         */
        ManagedKind: "pack" | "config" | "overrides" | "key" | "role" | "assignment" | "mapping" | "team" | "host" | "ssh_key";
        MappingFile: {
            group: string;
            description: string | null;
            /** @default true */
            enabled: boolean;
            roles: string[];
            /**
             * @description `mappings/<file>.yaml`: the source of the assignments.
             * @default
             */
            file_path: string;
        };
        MemberHealth: {
            /** @description A node's name, or a server's `host:port`. */
            name: string;
            /** @description Null for a healthy member. */
            problem: string | null;
        };
        MissedTransition: {
            task: string;
            /**
             * Format: uint
             * @description Position in the task's `next`, from 0.
             */
            transition: number;
            when: string | null;
            /** @description The tasks and commands in `do`. */
            targets: string[];
        };
        /** @description A name, or the start of names followed by `*`. */
        NamePattern: string;
        NewLeader: {
            leader: string;
        };
        /** @description The user who cordoned a node, and when. */
        NodeCordon: {
            user: string;
            at: string;
        };
        NodeLease: {
            /** @description Name of the duty, or ref of the sensor. */
            name: string;
            /** Format: uint64 */
            epoch: number;
            /**
             * Format: uint64
             * @description Milliseconds that are left unless the lease is renewed.
             */
            valid_ms: number;
        };
        /** @description The JSON of `/healthz/ready`. */
        NodeReadiness: {
            /** @description All dependencies are ready. */
            ready: boolean;
            dependencies: components["schemas"]["Dependency"][];
        };
        /** @description Proof that a node is alive. */
        NodeSession: {
            /** @default  */
            node: string;
            /** @default  */
            node_id: string;
            /**
             * Format: uint64
             * @default 0
             */
            epoch: number;
            /** @default [] */
            roles: string[];
            /**
             * @description The session wasn't renewed in time, and its duties and sensors were given to other nodes.
             * @default false
             */
            suspended: boolean;
            /**
             * @description The node hands over its duties and sensors before it stops.
             * @default false
             */
            draining: boolean;
        };
        /** @description A condition of a node that needs an operator. Health checks show it without a login, so it names no content. */
        NodeWarning: {
            /** @description A few words, which change only when the condition does. */
            title: string;
            /** @description The details, and what to do. */
            text: string;
            /** @description Executions that cause the condition. */
            executions: string[];
            /** @description The condition is expected to end by itself, so routes don't report it. */
            is_routine: boolean;
        };
        OldestWaitingExecution: {
            id: string;
            /** @description Ref of the action. */
            action: string;
            status: components["schemas"]["Status"];
            start_timestamp: string;
        };
        /** @description The first event of an output stream that begins with the last lines. */
        OutputBeginEvent: {
            /** @description Cursor for the page of lines before them; null if there are none. */
            before: string | null;
        };
        /** @description A part of an execution's output. It may begin and end within a line. */
        OutputChunk: {
            id: string;
            execution: string;
            /** @description Name of the execution's task in its workflow. */
            task: string | null;
            /** @description The host of an execution that has exactly one. With several, and in a playbook, each line begins with `[HOST] `. */
            host?: string | null;
            timestamp: string;
            output_type: components["schemas"]["OutputType"];
            /**
             * Format: uint64
             * @description Number of the chunk's first line in the execution's output, from 1; null if it wasn't recorded.
             */
            line: number | null;
            data: string;
        };
        /** @description A chunk of output in StackStorm's form. */
        OutputEvent: {
            id: string;
            execution_id: string;
            action_ref: string;
            runner_ref: string;
            timestamp: string;
            output_type: components["schemas"]["OutputType"];
            data: string;
        };
        /** @description A page of output. */
        OutputLines: {
            /** @description Oldest first. */
            chunks: components["schemas"]["OutputChunk"][];
            /** @description Cursor for earlier lines; null if there are none, or if the request had `after`. */
            before: string | null;
            /** @description Cursor for later lines; null for a search, and while there is no output. */
            after: string | null;
        };
        /**
         * @description Stream that a chunk of output came from.
         * @enum {string}
         */
        OutputType: "stdout" | "stderr" | "output";
        OwnPermissions: {
            /** @description The result of each check, in their order. */
            allowed: boolean[];
        };
        /** @description A registered pack. */
        Pack: {
            id: string;
            uid: string;
            ref: string;
            name: string;
            description: string;
            version: string;
            author: string;
            email?: string | null;
            /** @default [] */
            keywords: string[];
            /** @default [] */
            contributors: string[];
            /** @default [] */
            files: string[];
            /** @default [] */
            dependencies: string[];
            /** @description Pool of the pack's actions and sensors that name none: a name or a template. */
            pool?: string | null;
            stackstorm_version?: string | null;
            python_versions?: string[] | null;
            /** @default {} */
            system: {
                [key: string]: unknown;
            };
            /** @description Directory on the server. */
            path?: string | null;
        } & {
            [key: string]: unknown;
        };
        /** @description Refs of the resources outside a pack that would fail without it. */
        PackDependents: {
            /** @description Packs that declare it as a dependency. */
            packs: string[];
            /** @description Rules with its actions or triggers. */
            rules: string[];
            /** @description Workflows with its actions. */
            workflows: string[];
        };
        /** @description The execution that installs or uninstalls packs. */
        PackExecution: {
            execution_id: string;
        };
        PackFile: {
            /** @description Relative to the pack. */
            file_path: string;
            content: string;
        };
        PackIndex: {
            status: components["schemas"]["IndexStatus"][];
            /** @description The packs of all indexes by name. If several contain the same pack, the first one counts. */
            index: {
                [key: string]: components["schemas"]["IndexedPack"];
            };
        };
        PackIndexHealth: {
            indexes: components["schemas"]["IndexCounts"];
            packs: components["schemas"]["IndexedPackCount"];
        };
        /** @description A node's last report on a pack. */
        PackNode: {
            node: string;
            up: boolean;
            state: components["schemas"]["PackState"];
            /** @description Id of the revision that the report is about. */
            content: string | null;
            /** @description Why the node can't use that revision. */
            error: string | null;
            /** @description When the revision or the error last changed. */
            since: string | null;
        };
        /** @description A pack's desired revision, and the nodes' reports on it. A pack in a directory of the node has neither. */
        PackNodes: {
            pack: string;
            /** @description Id of the desired revision. */
            content: string | null;
            /**
             * Format: uint64
             * @description In bytes.
             */
            size?: number | null;
            /** @description Where the pack was installed from, without passwords. */
            source: string | null;
            installed_at?: string | null;
            nodes: components["schemas"]["PackNode"][];
        };
        /** @description The changes that the installation of one pack makes. */
        PackPlan: {
            pack: string;
            /** @description Where the pack comes from, without passwords. */
            source: string;
            version: string;
            commit: string | null;
            /** @description The version, tag, branch or commit that updates keep. */
            pin: string | null;
            /** @description Null if the pack is new. */
            previous_version: string | null;
            /** @description Null if the pack is new, or in a directory of the node. */
            previous_revision: string | null;
            /** @description The source or the pin differs from that of the installed pack. */
            changes_source: boolean;
            python_settings?: components["schemas"]["PythonSettings"];
            /** @description The settings of the installed pack, if they differ. */
            previous_python_settings?: components["schemas"]["PythonSettings"] | null;
            resources: components["schemas"]["ResourceChanges"];
            /** @description Files that differ from the current ones. */
            files: components["schemas"]["ChangedFile"][];
            /** @description Files that were edited through the API since the last installation. Those also in `files` are overwritten. */
            drift: components["schemas"]["ChangedFile"][];
            /** @description Resources that were changed through the API, and are reverted to their unchanged files. */
            reverted?: components["schemas"]["ChangedResource"][];
            warnings: string[];
            /** @description Texts of `files`, if they were requested. */
            diff?: components["schemas"]["FileDifference"][] | null;
        };
        /**
         * @description Kind of a resource that a pack's file defines.
         * @enum {string}
         */
        PackResourceKind: "pack" | "config_schema" | "trigger" | "sensor" | "action" | "rule" | "alias" | "policy" | "webhook" | "route";
        /** @description The current revision of a pack, or a former one that is still stored. */
        PackRevision: {
            /** @description Hash of the content. */
            id: string;
            /**
             * Format: uint64
             * @description In bytes.
             */
            size: number;
            /** @description Where the pack was installed from, without passwords. */
            source: string;
            installed_at: string;
            /** @description Files were changed after the installation. */
            changed: boolean;
            active_since: string;
            /** @description Null for the current revision. */
            replaced_at: string | null;
            /** @description Version in `pack.yaml`. This and the following fields are null for revisions that an earlier release stored. */
            version: string | null;
            commit: string | null;
            /** @description The version, tag, branch or commit that updates keep. */
            pin: string | null;
            user: string | null;
            cause: components["schemas"]["RevisionCause"] | null;
            /** @description Id of the files without edits, which can be compared like a revision. */
            published: string | null;
            /**
             * @description The node can fetch the source again.
             * @default false
             */
            can_update: boolean;
            python_settings?: components["schemas"]["PythonSettings"];
        };
        /** @description For `query`, the packs that mention it, best first. For `pack`, that pack, or an empty list if there is none. */
        PackSearchResult: components["schemas"]["IndexedPack"][] | components["schemas"]["IndexedPack"];
        /** @description The presence of a pack's icon, and the configuration that it lacks. */
        PackSetup: {
            /** @description Ref of the pack. */
            pack: string;
            /** @description The pack has the file `icon.png`, and the caller may read it. */
            has_icon: boolean;
            /** @description Names of the required options that have neither a value nor a default. */
            missing_config: string[];
        };
        /**
         * @description State of a pack's desired revision on a node: `behind` until the node reports on it, `failed` if it can't be used.
         * @enum {string}
         */
        PackState: "ready" | "behind" | "failed";
        /** @description The worst state of each installed pack on the nodes that are up, by ref. */
        PackStates: {
            [key: string]: components["schemas"]["PackState"];
        };
        PackTree: {
            pack: string;
            /** @description Sorted by path, without compiled Python and the files of git. */
            files: components["schemas"]["ListedFile"][];
        };
        /** @description A link with which a user's password can be set once. It can't be retrieved again. */
        PasswordLink: {
            /** @description Address of the web UI's page for it. */
            url: string;
            /** @description The part of `url` after `#`. */
            token: string;
            expires_at: string;
        };
        PasswordLinkOwner: {
            name: string;
        };
        PendingPurge: {
            kind: components["schemas"]["HistoryKind"];
            before: string;
            /**
             * Format: uint64
             * @description Number of records from before that time that still exist.
             */
            remaining: number;
        };
        PermissionDecision: {
            allowed: boolean;
            /** @description Null if no role gives the permission. */
            reason: components["schemas"]["PermissionReason"] | null;
            /** @description Says why the user is refused despite a role. */
            refusal?: string | null;
        };
        /** @description Permissions on one resource, or global permissions. */
        PermissionGrant: {
            /** @description `pack:acme`, `action:acme:deploy`, …; absent for global permissions. */
            resource_uid?: string | null;
            permission_types: string[];
        };
        /** @description A role that gives a permission. */
        PermissionReason: {
            role: string;
            /** @description The grant that suffices; null if the role gives the permission because it is a system role. */
            grant: components["schemas"]["PermissionGrant"] | null;
        };
        /** @description Descriptions of the permissions that can be granted on a resource type, by name. */
        PermissionTypes: {
            [key: string]: string;
        };
        /** @description The permission types of each resource type. */
        PermissionTypesByResource: {
            [key: string]: components["schemas"]["PermissionTypes"];
        };
        /** @description An execution that holds a permit or waits for one. */
        PermitExecution: {
            id: string;
            action: string;
            user: string | null;
            /**
             * @description Executions with the same key share a threshold. A policy with attributes has a key for each combination of their
             *     values.
             */
            key: string;
            /** @description When it got the permit, or began to wait. */
            since: string;
        };
        /** @description A policy on an action, or on hosts. */
        Policy: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @default true */
            enabled: boolean;
            /**
             * @description Ref of the action, which need not exist. For a window, it may be the start of refs followed by `*`. An approval or
             *     a window may instead name `group:NAME` or `host:NAME`.
             */
            resource_ref: string;
            policy_type: string;
            /** @default {} */
            parameters: {
                [key: string]: unknown;
            };
            /** @default  */
            metadata_file: string;
        };
        /** @description The executions that run under a concurrency policy, and those that wait for it. */
        PolicyPermits: {
            /**
             * Format: int64
             * @description Null for other kinds of policies.
             */
            threshold: number | null;
            /**
             * Format: uint
             * @description Number of permits in use, counted up to 100.
             */
            held: number;
            /** @description The holders that the caller may view, oldest first. */
            holders: components["schemas"]["PermitExecution"][];
            /**
             * Format: uint
             * @description Number of waiting executions, counted up to 1000.
             */
            waiting: number;
            /** @description The oldest 100 waiters that the caller may view. */
            waiters: components["schemas"]["PermitExecution"][];
        };
        /** @description A built-in kind of policy. */
        PolicyType: {
            name: string;
            description: string;
            /** @description Kind of resource that its policies apply to. */
            resource_type: string;
            enabled: boolean;
            /** @description StackStorm's Python module for this type. */
            module: string;
            /** @description Maps parameter names to schemas. */
            parameters: {
                [key: string]: unknown;
            };
            id: string;
            ref: string;
            uid: string;
        };
        /** @description A concurrency policy that an execution waits for. */
        PolicyWait: {
            /** @description Null if the policy has been deleted. */
            ref: string | null;
            /** Format: int64 */
            threshold: number | null;
            /** @description For the lock of a host, which belongs to no single policy: words such as `host web1`. */
            lock?: string | null;
            /** @description Up to 20 of the executions that hold the permits. */
            holders: components["schemas"]["BlockingExecution"][];
            /**
             * Format: uint64
             * @description Number of executions that have waited longer.
             */
            ahead: number;
        };
        /** @description A group of nodes, to which executions and sensors are sent. */
        Pool: {
            name: string;
            uid: string;
            /** @description The nodes that run its actions, without those that are down or cordoned. */
            runners: string[];
            /** @description The nodes that run its sensors, without those that are down or cordoned. */
            sensor_nodes: string[];
            /**
             * Format: uint64
             * @description Number of executions that are due and wait for a runner.
             */
            waiting: number;
            /**
             * Format: uint64
             * @description Number of running executions, including workflows.
             */
            running: number;
            /** @description Time since which it has had no runner. Always absent for the default pool. */
            unserved_since?: string | null;
        };
        /** @enum {string} */
        ProtectionKind: "approval" | "window";
        PurgeOutcome: {
            /**
             * Format: uint64
             * @description Number of records that match.
             */
            found: number;
        };
        PurgeProgress: {
            /** @description Purges that haven't ended, at most one of each kind. */
            pending: components["schemas"]["PendingPurge"][];
        };
        /** @description How a pack's virtualenv differs from its `requirements.txt` on the node's Python. */
        PythonSettings: {
            /** @description Interpreter of the pack: an absolute path, or a name in each node's `PATH`. */
            python?: string | null;
            /** @description Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added. */
            override_requirements?: string[];
            /** @description Names of packages to drop from the pack's requirements. */
            exclude_requirements?: string[];
        };
        /** @description A number of executions in a sliding window. */
        Rate: {
            /** Format: uint32 */
            executions: number;
            within: string;
        };
        /** @description Number of changes made by applying definitions. */
        RbacChanges: {
            /**
             * Format: uint
             * @default 0
             */
            roles_changed: number;
            /**
             * Format: uint
             * @default 0
             */
            roles_removed: number;
            /**
             * Format: uint
             * @default 0
             */
            assignments_added: number;
            /**
             * Format: uint
             * @default 0
             */
            assignments_removed: number;
            /**
             * Format: uint
             * @default 0
             */
            mappings_changed: number;
            /**
             * Format: uint
             * @default 0
             */
            mappings_removed: number;
            /**
             * Format: uint
             * @default 0
             */
            users_changed: number;
            /**
             * Format: uint
             * @description Absent if there are none.
             */
            teams_changed?: number | null;
            /**
             * Format: uint
             * @description Absent if there are none.
             */
            teams_removed?: number | null;
            /**
             * Format: uint
             * @description Number of the changed or removed resources that a manifest manages; absent if there are none.
             */
            managed_by_manifests?: number | null;
        };
        /** @description The content of all files in `roles/`, `assignments/`, `mappings/`, `users/` and `teams/`. */
        RbacDefinitions: {
            /** @default [] */
            roles: components["schemas"]["RoleFile"][];
            /** @default [] */
            assignments: components["schemas"]["AssignmentFile"][];
            /** @default [] */
            mappings: components["schemas"]["MappingFile"][];
            /** @default [] */
            users: components["schemas"]["UserFile"][];
            /** @description If absent, the teams stay as they are. */
            teams?: components["schemas"]["Team"][] | null;
        };
        /** @description The effect of turning RBAC on. */
        RbacPlan: {
            /** @description Reasons why it can't be turned on now. */
            obstacles: string[];
            /** @description Nodes that need `allow_node_user`. */
            nodes_without_action_user: string[];
            /** @description The assignments that will be created. */
            assignments: components["schemas"]["RoleAssignment"][];
            /** @description Users who already have an administrator's role. */
            administrators: string[];
            /** @description The first 500 known users who lose full access, starting with those who have API keys, rules or executions. */
            limited_users: components["schemas"]["LimitedUser"][];
            /**
             * Format: uint
             * @description Number of further such users.
             */
            more_limited_users: number;
            /** @description Other things that change. */
            notes: string[];
        };
        /** @description The effect that definitions would have. */
        RbacPreview: {
            changes: components["schemas"]["RbacChanges"];
            /** @description The caller would still be an administrator. */
            keeps_admin: boolean;
        };
        /** @description The state of RBAC on the node that answers. */
        RbacStatus: {
            enabled: boolean;
            /** @description The value of `rbac.enable`, if the node sets it. It overrides the switch. */
            configured?: boolean | null;
            /** @description The user who turned the switch on. */
            enabled_by?: string | null;
            enabled_at?: string | null;
            /** @description Nodes on which RBAC is off whatever the switch says. */
            exempt_nodes: string[];
            /** @description Absent if RBAC is on. */
            plan?: components["schemas"]["RbacPlan"] | null;
        };
        ReEmittedTriggerInstance: {
            message: string;
            /** @description Payload of the new instance. Its `__context.original_id` names the original. */
            payload: unknown;
        };
        Redundancy: {
            /** @description The worst state of a component. */
            state: components["schemas"]["RedundancyState"];
            summary: string;
            /** @description Empty on a single node. */
            components: components["schemas"]["ComponentRedundancy"][];
        };
        /**
         * @description The states from best to worst.
         * @enum {string}
         */
        RedundancyState: "ok" | "unknown" | "none" | "lost";
        /** @description Number of registered resources of each kind that was processed. */
        RegisteredCounts: {
            /** Format: uint */
            runners?: number | null;
            /** Format: uint */
            rule_types?: number | null;
            /** Format: uint */
            policy_types?: number | null;
            /** Format: uint */
            triggers?: number | null;
            /** Format: uint */
            sensors?: number | null;
            /** Format: uint */
            actions?: number | null;
            /** Format: uint */
            rules?: number | null;
            /** Format: uint */
            aliases?: number | null;
            /** Format: uint */
            policies?: number | null;
            /** Format: uint */
            configs?: number | null;
            /**
             * Format: uint
             * @description Settings of webhooks; absent if there are none.
             */
            webhooks?: number | null;
            /**
             * Format: uint
             * @description Absent if there are none.
             */
            routes?: number | null;
        };
        /** @description Number of registered resources of each kind that was processed. */
        RegisteredPacks: {
            /** Format: uint */
            runners?: number | null;
            /** Format: uint */
            rule_types?: number | null;
            /** Format: uint */
            policy_types?: number | null;
            /** Format: uint */
            triggers?: number | null;
            /** Format: uint */
            sensors?: number | null;
            /** Format: uint */
            actions?: number | null;
            /** Format: uint */
            rules?: number | null;
            /** Format: uint */
            aliases?: number | null;
            /** Format: uint */
            policies?: number | null;
            /** Format: uint */
            configs?: number | null;
            /**
             * Format: uint
             * @description Settings of webhooks; absent if there are none.
             */
            webhooks?: number | null;
            /**
             * Format: uint
             * @description Absent if there are none.
             */
            routes?: number | null;
            changes?: components["schemas"]["ResourceChanges"] | null;
            warnings?: string[] | null;
            /** @description With `changes`, the reason for each file or pack that was skipped. */
            skipped?: string[] | null;
        };
        /** @description Deliveries that a webhook rejected for the same reason. */
        RejectedDelivery: {
            /**
             * Format: uint16
             * @description HTTP status of the responses.
             */
            status: number;
            reason: string;
            /** Format: uint64 */
            count: number;
            first_at: string;
            last_at: string;
            /**
             * Format: ip
             * @description Address of the last sender.
             */
            client: string | null;
        };
        /** @description A node's own report. That of another node than the one that answers may be a minute old. */
        ReportedNodeState: {
            /** @description Release that the node runs. */
            version: string;
            /**
             * Format: uint64
             * @description Number of actions that run on the node.
             */
            running: number;
            /**
             * Format: uint64
             * @description Maximum number of actions that run on the node at a time; 0 if it runs none.
             */
            slots: number;
            /** @description Time of the cordon that the node respects. */
            cordoned_at: string | null;
            dependencies: components["schemas"]["Dependency"][];
            reported_at: string;
        };
        /** @description The work with which a re-run would begin. */
        RerunPreview: {
            starts: components["schemas"]["RerunStart"][];
            /** @description Tasks that may follow, depending on the results. */
            later: string[];
            needs_approval: boolean;
            /**
             * @description With `after_rollback: keep`, the steps of `on_failure` that may have undone the successes which the re-run keeps.
             *     Absent in releases that ignore `after_rollback`.
             */
            rolled_back_by: string[] | null;
            /**
             * @description Work that stays undone even if the re-run succeeds.
             * @default []
             */
            warnings: string[];
            /** @description A sentence for each policy that would hold up its start. */
            waits?: string[];
        };
        RerunStart: {
            /** @description The task and its item, as `tasks` spells them. Null if the whole action runs. */
            task: string | null;
            action: string;
            /** @description Empty if it names no hosts, or if they are known only once it runs. */
            hosts: string[];
            /** @description The item of a loop, if it is a host, a text or a number that can't be a part of a secret. */
            item: string | null;
        };
        ResourceChanges: {
            added: components["schemas"]["ChangedResource"][];
            changed: components["schemas"]["ChangedResource"][];
            removed: components["schemas"]["ChangedResource"][];
            /** @description Resources that a user has disabled, and that their files enable. */
            enabled_again: components["schemas"]["ChangedResource"][];
            /** @description Resources that stay although no file defines them any more. */
            kept: components["schemas"]["ChangedResource"][];
            /** @description Resources that a user has disabled, and that stay so. */
            kept_disabled: components["schemas"]["ChangedResource"][];
        };
        /**
         * @description The operation that made a revision the desired one.
         * @enum {string}
         */
        RevisionCause: "install" | "edit" | "rollback";
        RevokedTokens: {
            user: string;
            /**
             * Format: uint64
             * @description Number of tokens that were still valid.
             */
            ended: number;
        };
        /** @description A named set of grants. */
        Role: {
            name: string;
            description: string;
            /** @description The role is built in and can't be edited. */
            system: boolean;
            /** @description The same as `permission_grant_ids`. */
            permission_grants: string[];
            id: string;
            permission_grant_ids: string[];
            permission_grant_objects: components["schemas"]["RoleGrant"][];
        };
        RoleAssignment: {
            id: string;
            user: string;
            role: string;
            /** @description `assignments/<file>.yaml`, `mappings/<file>.yaml`, `manifest:<name>`, `direct`, or `API`. */
            source: string;
            /** @default  */
            description: string;
            /**
             * @description Assigned through a group at the user's last login.
             * @default false
             */
            is_remote: boolean;
        };
        RoleFile: {
            name: string;
            description: string | null;
            /** @default true */
            enabled: boolean;
            /** @default [] */
            permission_grants: components["schemas"]["PermissionGrant"][];
        };
        /** @description Permissions on one resource, or global permissions. */
        RoleGrant: {
            id: string;
            /** @description Null for global permissions. */
            resource_uid: string | null;
            resource_type: string | null;
            permission_types: string[];
        };
        /** @description A walk over all secrets. */
        RotationWalk: {
            /** @description Fingerprint of the key file with which the walk began. With another one, it has to begin again. */
            keys: string;
            at: components["schemas"]["SecretsCursor"];
            /**
             * Format: uint64
             * @description Number of documents that this walk has encrypted again.
             */
            changed: number;
        };
        /** @description A route. Its templates aren't rendered, and its credentials are always masked. */
        Route: {
            id: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @default true */
            enabled: boolean;
            mail?: components["schemas"]["MailRoute"] | null;
            webhook?: components["schemas"]["WebhookRoute"] | null;
            chat?: components["schemas"]["ChatRoute"] | null;
            /** @description Combines the messages about many jobs. By default, routes to mail and chats do. */
            summarize?: boolean | null;
            /** @default [] */
            events: components["schemas"]["RouteEvent"][];
            /**
             * @description Packs whose events the route reports besides those of its own.
             * @default []
             */
            packs: components["schemas"]["NamePattern"][];
            /**
             * @description The only actions whose events the route reports; empty for all.
             * @default []
             */
            actions: components["schemas"]["NamePattern"][];
            /**
             * @description Actions whose events the route never reports.
             * @default []
             */
            exclude_actions: components["schemas"]["NamePattern"][];
            /**
             * @description Minimum time between messages about a job that keeps failing.
             * @default 4h
             */
            remind_every: string;
            /** @default  */
            metadata_file: string;
            /** @description The recipients, the webhook's server or the channel. */
            destination: string;
            /** Format: uint64 */
            waiting: number;
            /**
             * Format: uint64
             * @description Messages that were given up.
             */
            undelivered: number;
            last_error: string | null;
            coverage?: components["schemas"]["RouteCoverage"] | null;
        };
        /** @description The way in which a route treats one action. */
        RouteCoverage: {
            /** @description Set if the route reports the action's failures, whoever starts it. */
            reports_failures: boolean;
            /** @description Values for the route's file that add the action. Absent if the route reports it already, or if no values would help. */
            widened?: components["schemas"]["RouteScope"] | null;
        };
        /**
         * @description An event that a route can report.
         * @enum {string}
         */
        RouteEvent: "failed" | "recovered" | "late" | "approval" | "redundancy" | "node";
        /** @description The fields of a route that select the work on which it reports. */
        RouteScope: {
            packs: components["schemas"]["NamePattern"][];
            actions: components["schemas"]["NamePattern"][];
        };
        RouteTest: {
            delivered: boolean;
            /** @description The reason why the sample wasn't delivered. */
            error?: string | null;
        };
        /**
         * @description The state of a row as a whole. Rows are sorted in this order.
         * @enum {string}
         */
        RowState: "running" | "failed" | "unknown" | "waiting" | "incomplete" | "rolled_back" | "succeeded" | "skipped" | "not_started";
        /** @description A rule, which runs an action for each matching trigger instance. */
        Rule: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @description Its `ref` is `standard` or `backstop`. */
            type: components["schemas"]["Invocation"];
            /** @description Absent if the trigger has been deleted. */
            trigger?: components["schemas"]["RuleTrigger"] | null;
            /** @description Maps a field such as `trigger.name` to `{type, pattern}`. */
            criteria: {
                [key: string]: unknown;
            };
            /** @description Path of a list in the event. The rule applies to each element, as `item`. */
            for_each?: string | null;
            /** @description Template of the text by which events are grouped. By default, all events of the rule have the same key. */
            key?: string | null;
            while_running?: components["schemas"]["WhileRunning"] | null;
            /** @description Criteria of events that cancel the key's executions and end its window. */
            cancel_when?: {
                [key: string]: unknown;
            } | null;
            throttle?: components["schemas"]["Throttle"] | null;
            /** @description Rate of executions above which the rule is suspended. */
            max_rate?: components["schemas"]["Rate"] | null;
            expect?: components["schemas"]["Expectation"] | null;
            action: components["schemas"]["RuleAction"];
            enabled: boolean;
            /** @description Its `user` is the one who last wrote the rule through the API. */
            context: {
                [key: string]: unknown;
            };
            tags: components["schemas"]["Tag"][];
            /** @description Path of the rule's file in its pack; empty if it has none. */
            metadata_file: string;
        };
        RuleAction: {
            ref: string;
            /** @description Secrets are masked unless an administrator asks for them. */
            parameters: components["schemas"]["ExecutionParameters"];
            /** @description Pool that runs the action: a name or a template. */
            pool?: string | null;
            /** @description Description of the action; only in views. */
            description?: string | null;
        };
        RuleActivity: {
            /** @description Number of executions that the rule started on each day, the earliest first. */
            fired: number[];
            /** @description Number of times on each day that it couldn't start its action. */
            failed: number[];
            /** @description Number of each day's executions that failed, up to the latest 10,000. Absent if the caller may not list executions. */
            failed_runs?: number[] | null;
            /** @description Time of its latest enforcement. */
            last: string | null;
        };
        /** @description Record of a trigger instance that matched a rule, and of the result. */
        RuleEnforcement: {
            id: string;
            trigger_instance_id: string;
            execution_id?: string | null;
            failure_reason?: string | null;
            rule: components["schemas"]["EnforcedRule"];
            enforced_at: string;
            status: components["schemas"]["EnforcementStatus"];
            /** @description The rule's key; absent if it has none, or if the record is about several keys. */
            key?: string | null;
            /** @description Explanation of what flow control decided, with one line for each key, and warnings about the parameters. */
            reason?: string | null;
            /**
             * Format: uint64
             * @description Number of events or elements that the record is about; absent if that is one.
             */
            count?: number | null;
        };
        /** @description A rule enforcement with its trigger instance and its execution. */
        RuleEnforcementView: {
            id: string;
            trigger_instance_id: string;
            execution_id?: string | null;
            failure_reason?: string | null;
            rule: components["schemas"]["EnforcedRule"];
            enforced_at: string;
            status: components["schemas"]["EnforcementStatus"];
            /** @description The rule's key; absent if it has none, or if the record is about several keys. */
            key?: string | null;
            /** @description Explanation of what flow control decided, with one line for each key, and warnings about the parameters. */
            reason?: string | null;
            /**
             * Format: uint64
             * @description Number of events or elements that the record is about; absent if that is one.
             */
            count?: number | null;
            trigger_instance: components["schemas"]["EnforcedInstance"];
            execution: components["schemas"]["EnforcedExecution"];
        };
        /** @description A mute of one rule, of a pack's rules or, without `rule` and `pack`, of all rules. */
        RuleMute: {
            id: string;
            /** @description Ref of the rule. */
            rule?: string | null;
            pack?: string | null;
            /** @description Limits the mute to events with this key. */
            key?: string | null;
            reason: string;
            author: string;
            created_at: string;
            until: string;
        };
        /** @description A rule as it was when it started the execution. */
        RuleSnapshot: {
            id?: string | null;
            uid?: string | null;
            ref: string;
            pack?: string | null;
            name: string;
            description?: string | null;
            enabled?: boolean | null;
            trigger?: {
                [key: string]: unknown;
            } | null;
            criteria?: {
                [key: string]: unknown;
            } | null;
            action?: {
                [key: string]: unknown;
            } | null;
        } & {
            [key: string]: unknown;
        };
        /** @description The suspension of a rule that exceeded its rate. It lasts until a person resumes the rule. */
        RuleSuspension: {
            /** @description Ref of the rule. */
            rule: string;
            since: string;
            reason: string;
            /** @description Refs of the rules whose executions led from this rule back to it; empty if there was no loop. */
            loop: string[];
        };
        /** @description Dry run of a rule on one trigger instance. */
        RuleTrial: {
            result: components["schemas"]["TrialResult"];
            /** @description Why the rule fails, or why it is suppressed or deferred. */
            reason: string | null;
            /** @description Null if the response would be too large. */
            criteria: components["schemas"]["TriedCriterion"][] | null;
            /**
             * @description The action's parameters, with secrets masked. Null if there would be no execution, if the caller may not view it,
             *     or if the response would be too large.
             */
            parameters: {
                [key: string]: unknown;
            } | null;
            /** @description Ref of the rule. */
            rule: string;
            trigger_instance: string;
            occurrence_time: string;
            /** @description The decisions about the event's elements; only for rules with flow control, as far as they fit into the response. */
            decisions?: components["schemas"]["TrialDecision"][];
        };
        RuleTrials: {
            trials: components["schemas"]["RuleTrial"][];
            /** @description The next times at which the rule's timer fires; only if one rule was tried. */
            next_times?: string[] | null;
            /**
             * Format: uint64
             * @description Number of rules that the caller may not view; only if all rules were tried.
             */
            hidden?: number | null;
            /** @description Why a tick couldn't start the action now; only for a submitted `rule` with a timer and without flow control. */
            tick_failure?: components["schemas"]["TickFailure"] | null;
        };
        RuleTrigger: {
            /** @description Ref of the trigger type. */
            type: string;
            parameters: {
                [key: string]: unknown;
            };
            ref: string;
            /** @description Description of the trigger type; only in views. */
            description?: string | null;
        };
        RuleType: {
            id: string;
            name: string;
            description: string;
            enabled: boolean;
            parameters: {
                [key: string]: unknown;
            };
        };
        RulesActivity: {
            /**
             * Format: uint32
             * @description Number of days that are counted. The last one ends now.
             */
            days: number;
            /** @description The rules that were enforced in that time, by their refs. */
            rules: {
                [key: string]: components["schemas"]["RuleActivity"];
            };
        };
        RunnableAction: {
            ref: string;
            pack: string;
            name: string;
            title?: string | null;
            description?: string | null;
        };
        /** @description The process that runs an execution; empty until one has claimed it. */
        RunnerInfo: {
            hostname?: string | null;
            /** Format: uint32 */
            pid?: number | null;
        };
        /** @description A runner type as it was when the execution was requested. */
        RunnerSnapshot: {
            id?: string | null;
            uid?: string | null;
            name: string;
            description?: string | null;
            enabled?: boolean | null;
            runner_package?: string | null;
            runner_module?: string | null;
            query_module?: string | null;
            /** @description Schemas of the parameters, by name. */
            runner_parameters?: {
                [key: string]: unknown;
            } | null;
            /** @description Key of the result that the action's `output_schema` describes. */
            output_key?: string | null;
            output_schema?: {
                [key: string]: unknown;
            } | null;
        } & {
            [key: string]: unknown;
        };
        /** @description A runner: its name, StackStorm's module for it, and the parameters that it takes. */
        RunnerType: {
            id: string;
            uid: string;
            name: string;
            description?: string | null;
            /** @default true */
            enabled: boolean;
            runner_package?: string | null;
            runner_module: string;
            query_module?: string | null;
            /**
             * @description Maps parameter names to schemas.
             * @default {}
             */
            runner_parameters: {
                [key: string]: unknown;
            };
            /** @description Key of the result that an action's `output_schema` describes. */
            output_key?: string | null;
            /** @default {} */
            output_schema: {
                [key: string]: unknown;
            };
        };
        /** @description A rule whose trigger is a timer. */
        Schedule: {
            /** @description Id of the rule. */
            id: string;
            /** @description Ref of the rule. */
            ref: string;
            pack: string;
            description?: string | null;
            /** @description Ref of the action. */
            action: string;
            /** @description The rule's `expect.success_within`. */
            success_within?: string | null;
            /**
             * @description The latest 20 ticks, oldest first. If the caller may not view the job's executions, they are absent, and so is all
             *     that derives from them.
             */
            runs?: components["schemas"]["ScheduledRun"][] | null;
            /** @description The schedule in words, such as `at 03:00 on weekdays`. */
            schedule: string;
            /** @description IANA name of the timer's time zone. */
            timezone: string;
            /** @description Why the schedule may not mean what it says. */
            warning?: string | null;
            /** @description Time of the next run; for a muted job, of the first one after the mute. */
            next_time?: string | null;
            /** @description The first run in each quarter of an hour of the next 24 hours, in seconds after `next_time`. */
            upcoming: number[];
            state: components["schemas"]["ScheduleState"];
            /** @description Why the job is failing, late or unstable. */
            cause?: string | null;
            /** @description Id of the execution that `cause` is about. */
            execution?: string | null;
            /** @description End of the last successful run. */
            last_success?: string | null;
            /**
             * Format: uint64
             * @description Duration of the last successful run among `runs`.
             */
            duration_ms?: number | null;
            /**
             * Format: uint64
             * @description Median duration of the successful runs before it.
             */
            usual_duration_ms?: number | null;
            /** @description The last successful run took more than twice as long as usual, and at least a second longer. */
            is_slow: boolean;
            /** @description `true` if no route reports its failures. */
            alerts_nobody?: boolean | null;
            may_run: boolean;
            may_mute: boolean;
            may_edit: boolean;
        };
        /** @description Result of running a job outside of its schedule. */
        ScheduleStart: {
            /** @description Id of the extra tick. */
            trigger_instance: string;
            /** @description As in rule enforcements; also `suppressed` if the criteria don't match, and `deferred` while the tick is queued. */
            status: components["schemas"]["EnforcementStatus"];
            execution?: string | null;
            /** @description The result in words. */
            message: string;
        };
        /**
         * @description State of a job, in the order of the list. An `unstable` job has succeeded, but failed at least two of its last ten
         *     runs. A `scheduled` one has no outcome that the caller can see, and one that has `ended` has no further run.
         *     `never` means that no time matches its schedule.
         * @enum {string}
         */
        ScheduleState: "failing" | "late" | "suspended" | "unstable" | "ok" | "scheduled" | "muted" | "ended" | "never" | "disabled";
        /** @description The outcome of a tick. */
        ScheduledRun: {
            /** @description Time at which it was due. */
            at: string;
            outcome: components["schemas"]["TickOutcome"];
            execution?: string | null;
            /** Format: uint64 */
            duration_ms?: number | null;
            cause?: string | null;
            /** @description It didn't succeed within the expected time. */
            is_late: boolean;
        };
        /**
         * @description `st2kv.system` or `st2kv.user`.
         * @enum {string}
         */
        Scope: "st2kv.system" | "st2kv.user";
        /** @description A script, with what it takes to run it as an action. */
        ScriptAction: {
            pack: string;
            name: string;
            /** @description Name that people see. By default, it is made from `name`. */
            title?: string | null;
            description?: string | null;
            /** @description Text of the script. */
            script: string;
            /** @description Applies to a script that doesn't start with `#!`. By default, it is detected. */
            language?: components["schemas"]["ScriptLanguage"] | null;
            /** @default [] */
            parameters: components["schemas"]["ScriptParameter"][];
            /** @description Time after which the script is stopped, such as `30m`. The default is `1h`. */
            timeout?: string | null;
            /**
             * @description Run the script as root.
             * @default false
             */
            sudo: boolean;
            /** @description Run the script over SSH instead of on the node. */
            remote?: components["schemas"]["ScriptHosts"] | null;
        };
        ScriptFile: {
            /** @description Relative to the pack. */
            path: string;
            content: string;
        };
        ScriptHosts: {
            /**
             * @description Each is `[USER@]HOST[:PORT]`. Without any, whoever runs the action names them.
             * @default []
             */
            hosts: string[];
            /** @description Setting of the pack that holds the private SSH key. By default, the node's own keys are used. */
            key_setting?: string | null;
        };
        /** @enum {string} */
        ScriptLanguage: "shell" | "python";
        ScriptParameter: {
            name: string;
            /** @default string */
            type: components["schemas"]["ScriptParameterType"];
            /** @description How the script gets the value: `$VARIABLE`, `$1` or `--option`. The default is a variable with the name in upper case. */
            passed_as?: string | null;
            description?: string | null;
            /**
             * @description Has no effect on a boolean, or together with `default` or `setting`.
             * @default false
             */
            required: boolean;
            /** @description The default as text. Secrets and files can't have one. */
            default?: string | null;
            /**
             * @description For a string: the permitted values.
             * @default []
             */
            choices: string[];
            /** @description For a secret: the setting of the pack that holds it. Nobody is then asked for the value. */
            setting?: string | null;
        };
        /** @enum {string} */
        ScriptParameterType: "string" | "integer" | "number" | "boolean" | "secret" | "file";
        /** @description The files that saving a script as an action would write. */
        ScriptPreview: {
            /** @description Empty if there are errors. */
            files: components["schemas"]["ScriptFile"][];
            errors: components["schemas"]["ScriptProblem"][];
            /** @description Likely mistakes, which don't prevent saving. */
            warnings: components["schemas"]["ScriptProblem"][];
        };
        ScriptProblem: {
            /** @description Path of the field, such as `timeout` or `parameters.0.name`. */
            field: string;
            message: string;
        };
        /** @description One use of a secret reference. */
        SecretReferenceCheck: {
            pack: string;
            /** @description The configuration key, action or webhook that contains the reference. */
            used_by: string;
            /** @description `SOURCE:PATH#KEY`. Null if the error concerns all references of `used_by`. */
            reference: string | null;
            /** @description Null if the secret is readable. */
            error: string | null;
        };
        SecretReferenceChecks: {
            references: components["schemas"]["SecretReferenceCheck"][];
        };
        /** @description Place from which a walk over all secrets goes on. */
        SecretsCursor: {
            kind: components["schemas"]["SecretsKind"];
            /** @description The last document that was read. */
            after: string | null;
        };
        /**
         * @description A kind of documents that contain secrets.
         * @enum {string}
         */
        SecretsKind: "tokens" | "keys" | "users" | "executions";
        SensorAssignment: {
            /** @default  */
            sensor: string;
            /**
             * Format: uint64
             * @default 0
             */
            epoch: number;
            /**
             * @description Name of the node that runs the sensor.
             * @default null
             */
            node: string | null;
            /**
             * @description The node should stop the sensor.
             * @default false
             */
            moves: boolean;
            /** @description Names of the only nodes that may run the sensor. Without any, all nodes may. */
            pinned_to?: string[];
        };
        /** @description Line that a sensor has printed or logged. */
        SensorLine: {
            at: string;
            level: components["schemas"]["SensorLogLevel"];
            text: string;
        };
        /**
         * @description Severity of a line. Standard output counts as information, standard error as a warning.
         * @enum {string}
         */
        SensorLogLevel: "info" | "warning" | "error";
        SensorOutput: {
            ref: string;
            /** @description The last lines that the sensor has printed or logged, oldest first. */
            lines: components["schemas"]["SensorLine"][];
        };
        /** @description The last report of the node that runs a sensor. */
        SensorReport: {
            ref: string;
            node: string;
            /**
             * Format: uint64
             * @description Epoch of the lease under which the sensor runs.
             */
            epoch: number;
            state: components["schemas"]["SensorState"];
            /** @description When the sensor entered this state. */
            since: string;
            /** Format: int32 */
            pid: number | null;
            /**
             * Format: uint64
             * @description Number of restarts under this epoch.
             */
            restarts: number;
            last_error: string | null;
        };
        /** @enum {string} */
        SensorState: "starting" | "running" | "stopping" | "idle" | "failing" | "backing-off" | "exited" | "deposed" | "stopped";
        /** @description The last report on a sensor, if there is one. */
        SensorStatus: components["schemas"]["SensorReport"] | components["schemas"]["UnreportedSensor"];
        /** @description A sensor class of a pack. */
        SensorType: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            artifact_uri: string;
            entry_point: string;
            /** @default true */
            enabled: boolean;
            /** @default [] */
            trigger_types: string[];
            /**
             * Format: uint64
             * @description In seconds; absent for passive sensors.
             */
            poll_interval?: number | null;
            /** @description Pool that runs the sensor: a name or a template. */
            pool?: string | null;
            /** @default  */
            metadata_file: string;
            /** @description When a user last asked for a restart. */
            restarted_at?: string | null;
        };
        ServiceCapabilities: {
            name: string;
            type: components["schemas"]["ServiceKind"];
            hostname: string;
            /**
             * Format: uint32
             * @description Absent while the node starts.
             */
            pid?: number | null;
            listen_host?: string | null;
            /** Format: uint16 */
            listen_port?: number | null;
            /** @description Only for the service `auth`. */
            listen_ssl?: boolean | null;
        };
        ServiceGroups: {
            /** @description Names of the services that at least one node provides. */
            groups: string[];
        };
        /**
         * @description An active service answers requests, and a passive one works in the background.
         * @enum {string}
         */
        ServiceKind: "active" | "passive";
        /** @description A node that provides a service. */
        ServiceMember: {
            group_id: string;
            member_id: string;
            capabilities: components["schemas"]["ServiceCapabilities"];
        };
        ServiceMembers: {
            members: components["schemas"]["ServiceMember"][];
        };
        SessionUser: {
            name: string;
            roles: string[];
            is_admin: boolean;
            /** @description Null unless the credential is a token. */
            expires: string | null;
        };
        SignInMethods: {
            password: boolean;
            sso: boolean;
        };
        /**
         * @description Hash function of an HMAC.
         * @enum {string}
         */
        SignatureAlgorithm: "sha1" | "sha256" | "sha512";
        /**
         * @description Encoding of a signature or key.
         * @enum {string}
         */
        SignatureEncoding: "hex" | "base64";
        /** @description Format of the signatures of the senders `hmac` and `grafana`. */
        SignatureOptions: {
            /** @description Header with the signature. */
            header?: string | null;
            /** @description `sha256` by default. */
            algorithm?: components["schemas"]["SignatureAlgorithm"] | null;
            /** @description `hex` by default. */
            encoding?: components["schemas"]["SignatureEncoding"] | null;
            /** @description Encoding of the key in the secret. By default, the text itself is the key. */
            key_encoding?: components["schemas"]["SignatureEncoding"] | null;
            /** @description Text in front of the signature, such as `sha256=`. */
            prefix?: string | null;
            /** @description Header with the time of signing: ISO 8601, or seconds or milliseconds since 1970. */
            timestamp_header?: string | null;
            /** @description Text that is signed. It ends with `{body}`, and has `{timestamp}` if there is a `timestamp_header`. */
            signed_text?: string | null;
            /** @description Header with an id that stays the same when a delivery is repeated. */
            id_header?: string | null;
        };
        SshKey: {
            name: string;
            /** @description A line for `authorized_keys`. */
            public_key: string;
            fingerprint: string;
            created_at: string;
            /**
             * Format: uint64
             * @description Number of the hosts that use it.
             */
            hosts: number;
        };
        SsoStatus: {
            enabled: boolean;
        };
        /**
         * @description Status of an execution, in the order in which StackStorm's error messages list them.
         * @enum {string}
         */
        Status: "requested" | "scheduled" | "delayed" | "running" | "succeeded" | "failed" | "timeout" | "abandoned" | "canceling" | "canceled" | "pending" | "pausing" | "paused" | "resuming";
        /** @description A status of an execution, and the time at which it began. */
        StatusChange: {
            timestamp: string;
            status: components["schemas"]["Status"];
        };
        /** @description The latest attempt of a step for a row. */
        TableCell: {
            state: components["schemas"]["CellState"];
            /** @description The reason why it has failed or is unknown. */
            cause?: string | null;
            /** @description The execution whose log shows it. The hosts of one command or playbook share the execution and its times. */
            execution?: string | null;
            start_timestamp?: string | null;
            /**
             * Format: double
             * @description Set once it has ended.
             */
            elapsed_seconds?: number | null;
            /**
             * Format: uint32
             * @description Number of earlier attempts, including those before a re-run.
             */
            retries?: number;
            /** @description Set for a failure that the workflow allows. It doesn't decide the row's state. A rollback never has it. */
            is_allowed?: boolean;
            /** @description Set if it is from an execution that this one continues. */
            is_earlier?: boolean;
        };
        /** @description A step, or a task of another kind of workflow. */
        TableColumn: {
            /** @description Unique in the table. It is spelled as in a re-run, such as `patch.install`. */
            path: string;
            /** @description The last part of the path. */
            name: string;
            /** @description Path of the nested list or child workflow that has the step. */
            group?: string | null;
            /** @description Set for a step of a cleanup, and for a task to which only failures lead. */
            cleanup?: components["schemas"]["CleanupKind"] | null;
            /** @description Name of the cleanup step whose nested list or child workflow has this step. */
            cleanup_step?: string | null;
            /** @description Set for a step of `on_failure` that may change something. */
            is_rollback?: boolean;
            /** @description Set if the step runs once for all rows, as an approval does, or if it has failed before it got to its rows. */
            once?: components["schemas"]["TableCell"] | null;
            /** @description Number of its cells in all rows, by state. */
            counts: {
                [key: string]: number;
            };
        };
        /** @description A host or another item. */
        TableRow: {
            /** @description Unique in the table. An item that is unknown, or may be secret, is named by its place, such as `patch[3]`. */
            name: string;
            is_host: boolean;
            state: components["schemas"]["RowState"];
            /** @description Path of the step that explains the state: the first that has failed, is unknown, is under way or hasn't run. */
            step?: string | null;
            /** @description The reason why the row has failed, is unknown, or was left out of its group. */
            cause?: string | null;
            /**
             * @description The state of the steps of `on_failure` for this row, taken together. Absent if none has started for it, or if a
             *     re-run has repeated its steps since. It is `unknown` instead of `succeeded` if the row has a `failed_cleanup`, or
             *     a step with an unknown outcome.
             */
            rollback?: components["schemas"]["CellState"] | null;
            /** @description Name of the first cleanup step outside the rollback that has failed for it, such as a step of `finally`. */
            failed_cleanup?: string | null;
            /** @description Set for a failed host to which no step could connect, if no other step can have changed anything for it. */
            is_unreached?: boolean;
            /** @description One for each column. Null where the step doesn't apply to this row. */
            cells: (components["schemas"]["TableCell"] | null)[];
        };
        Tag: {
            name: string;
            value: string;
        };
        /** @description The resources that belong to a team, and its members: user names, or `group:NAME`. */
        Team: {
            name: string;
            description?: string | null;
            /**
             * @description Refs of the team's packs, which needn't be installed yet.
             * @default []
             */
            packs: string[];
            /**
             * @description Datastore keys of the system scope, such as `db.*`.
             * @default []
             */
            keys: components["schemas"]["NamePattern"][];
            /**
             * @description URLs of webhooks, such as `db/*`.
             * @default []
             */
            webhooks: components["schemas"]["NamePattern"][];
            /**
             * @description Pools that the team may use.
             * @default []
             */
            pools: string[];
            /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
            hosts?: string[];
            /**
             * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
             * @default []
             */
            uses: components["schemas"]["NamePattern"][];
            /**
             * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
             * @default {}
             */
            offers: {
                [key: string]: string[];
            };
            /** @description Operating-system user that runs the team's code. */
            os_user?: string | null;
            /**
             * @description Members who deploy, configure and edit.
             * @default []
             */
            maintainers: string[];
            /**
             * @description Members who run, approve, mute and cancel.
             * @default []
             */
            operators: string[];
            /**
             * @description Members who only read.
             * @default []
             */
            viewers: string[];
        };
        TestFailure: {
            /** @description May have several lines. */
            message: string;
            /** @description Lines of YAML that start with `-` (expected), `+` (actual) or a space (both). */
            diff: string | null;
        };
        TestResult: {
            /** @description Path of the test in its pack. */
            file: string;
            description: string | null;
            status: components["schemas"]["TestStatus"];
            /** @description Empty if the test passed. */
            failures: components["schemas"]["TestFailure"][];
            /** Format: double */
            elapsed_seconds: number;
        };
        /**
         * @description `error` means that the test could not run, for example because its file is invalid.
         * @enum {string}
         */
        TestStatus: "passed" | "failed" | "error";
        /** @description One of `once_within`; `once_after`, optionally with `max_wait`; `threshold` with `within`; or `missing_for`. */
        Throttle: {
            once_within?: string | null;
            once_after?: string | null;
            max_wait?: string | null;
            /** Format: uint32 */
            threshold?: number | null;
            within?: string | null;
            missing_for?: string | null;
        };
        /** @description Reason why the rule of a timer can't start its action. */
        TickFailure: {
            reason: string;
            /** @description The action's parameter that is invalid or missing, if it is known. */
            parameter?: string | null;
        };
        /**
         * @description State of the run that a tick asks for.
         * @enum {string}
         */
        TickOutcome: "waiting" | "running" | "succeeded" | "failed" | "canceled" | "not_started" | "skipped" | "muted" | "missed";
        /** @description A trigger that fires on a schedule. */
        Timer: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @description Ref of the trigger type. */
            type: string;
            parameters: {
                [key: string]: unknown;
            };
            /** @description Null if the timer won't fire again. */
            next_time: string | null;
        };
        /** @description An access token. */
        Token: {
            id: string;
            user: string;
            token: string;
            expiry: string;
            /** @default {} */
            metadata: {
                [key: string]: unknown;
            };
            /**
             * @description Created by the system for a sensor or an action.
             * @default false
             */
            service: boolean;
        };
        TokenValidation: {
            valid: boolean;
        };
        /** @description Everything that followed from one trigger instance or request. */
        Trace: {
            /** @description Id of the execution or trigger instance with which the trace starts. */
            id: string;
            uid: string;
            trace_tag: string;
            start_timestamp: string;
            trigger_instances: components["schemas"]["TraceComponent"][];
            rules: components["schemas"]["TraceComponent"][];
            action_executions: components["schemas"]["TraceComponent"][];
        };
        /** @description The component that caused another one; an empty object if there is none. */
        TraceCause: {
            type?: components["schemas"]["TraceCauseKind"] | null;
            /** @description For a rule, its id and that of the trigger instance, with a colon between them. */
            id?: string | null;
        };
        /** @enum {string} */
        TraceCauseKind: "trigger_instance" | "rule" | "action_execution";
        /** @description A trigger instance, rule or execution in a trace. */
        TraceComponent: {
            object_id: string;
            /** @description Ref of the trigger, rule or action. */
            ref: string;
            updated_at: string;
            caused_by: components["schemas"]["TraceCause"];
        };
        /** @description A file with `content`, or a symbolic link with `target`. */
        TransferredFile: {
            /** @description Relative to the pack. */
            path: string;
            /** @description In Base64. */
            content?: string | null;
            target?: string | null;
        };
        /** @description A decision of flow control in a dry run. */
        TrialDecision: {
            result: components["schemas"]["TrialResult"];
            /** @description Time of the decision. One in the future assumes that no further event arrives. */
            at: string;
            /**
             * Format: uint
             * @description Index in the list that `for_each` names.
             */
            item?: number | null;
            key?: string | null;
            reason?: string | null;
            /** @description The action's parameters, with secrets masked; absent if the caller may not view its executions. */
            parameters?: {
                [key: string]: unknown;
            } | null;
        };
        /**
         * @description Outcome of a rule for one trigger instance: it `fires`; it `fails`, because it can't be matched or its action can't be
         *     run; it `refuses`, because its criteria don't match; as a backstop rule, it `yields` to a standard rule; or the
         *     event is `suppressed` or `deferred`, as in rule enforcements.
         * @enum {string}
         */
        TrialResult: "fires" | "fails" | "refuses" | "yields" | "suppressed" | "deferred";
        TriedCriterion: {
            /** @description The field, as the rule names it. */
            field: string;
            matched: boolean;
            /** @description The value that the criterion saw, with credentials masked. */
            value: unknown;
            error: string | null;
        };
        /** @description A trigger type with parameters. Rules refer to it. */
        Trigger: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /** @description Ref of the trigger type. */
            type: string;
            parameters: {
                [key: string]: unknown;
            };
        };
        /** @description A stored event of a trigger. */
        TriggerInstance: {
            id: string;
            /** @description Ref of the trigger. */
            trigger: string;
            /** @description Credentials in a webhook's headers are masked unless an administrator asks for secrets. */
            payload: unknown;
            occurrence_time: string;
            status: components["schemas"]["InstanceStatus"];
            /** @description Reason for the status `processing_failed`. */
            failure_reason?: string | null;
        };
        /** @description An entry of a list: a row with `view=row`, otherwise the whole trigger instance. */
        TriggerInstanceEntry: components["schemas"]["TriggerInstance"] | components["schemas"]["TriggerInstanceRow"];
        /** @description Short form of a trigger instance, with what rules made of it. */
        TriggerInstanceRow: {
            id: string;
            /** @description Ref of the trigger. */
            trigger: string;
            status: components["schemas"]["InstanceStatus"];
            occurrence_time: string;
            /** @description Reason for the status `processing_failed`. */
            failure_reason?: string | null;
            /** @description The payload, as one line. */
            about: string;
            /**
             * Format: uint64
             * @description Number of rules that started an execution.
             */
            fired: number;
            /**
             * Format: uint64
             * @description Number of rules that failed.
             */
            failed: number;
            /**
             * @description Flow control, a mute or a suspension kept a rule from firing for the event or some of its items.
             * @default false
             */
            is_suppressed: boolean;
            /**
             * @description A rule put the event or some of its items off. It may have fired for them since.
             * @default false
             */
            is_deferred: boolean;
        };
        /** @description The trigger instance that a rule matched, with secrets masked. */
        TriggerInstanceSnapshot: {
            id: string;
            /** @description Ref of the trigger. */
            trigger?: string | null;
            payload?: unknown;
            occurrence_time?: string | null;
            status?: string | null;
        } & {
            [key: string]: unknown;
        };
        /** @description A trigger as it was when its rule started the execution. */
        TriggerSnapshot: {
            id?: string | null;
            uid?: string | null;
            ref?: string | null;
            pack?: string | null;
            name?: string | null;
            /** @description Ref of the trigger type. */
            type?: string | null;
            parameters?: {
                [key: string]: unknown;
            } | null;
        } & {
            [key: string]: unknown;
        };
        /** @description A kind of event, with the schemas of its parameters and payload. */
        TriggerType: {
            id: string;
            uid: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            payload_schema: {
                [key: string]: unknown;
            };
            parameters_schema: {
                [key: string]: unknown;
            };
            tags: components["schemas"]["Tag"][];
            /** @description Path of the file in the pack that defines the trigger type. */
            metadata_file?: string | null;
        };
        /** @description A trigger type as it was when a rule started the execution. */
        TriggerTypeSnapshot: {
            id?: string | null;
            uid?: string | null;
            ref?: string | null;
            pack?: string | null;
            name?: string | null;
            description?: string | null;
            payload_schema?: {
                [key: string]: unknown;
            } | null;
            parameters_schema?: {
                [key: string]: unknown;
            } | null;
        } & {
            [key: string]: unknown;
        };
        /** @description A sensor on which no node has reported. */
        UnreportedSensor: {
            ref: string;
            /** @enum {string} */
            state: "unknown";
        };
        /** @description A message that has failed, or has waited for more than a minute. */
        UnsentMessage: {
            id: string;
            created_at: string;
            status: components["schemas"]["UnsentStatus"];
            /** @description Null for replies and announcements in the chat. */
            route: string | null;
            /** @description The route, or the channel of the chat. */
            receiver: string;
            /** @description Null for replies and announcements, and unless the caller may send messages through the route. */
            subject: string | null;
            /** @description Reason why the last attempt failed. Null before the first attempt. */
            error: string | null;
        };
        /** @enum {string} */
        UnsentStatus: "waiting" | "undelivered";
        /** @description Outcome of a request to change an execution's status. Both have status 200, as StackStorm's clients expect. */
        UpdateOutcome: components["schemas"]["Execution"] | {
            faultstring: string;
        };
        /** @description Outcome of the registration that follows a change of files. */
        UpdatedPack: {
            pack: string;
            registered: components["schemas"]["RegisteredCounts"];
            /** @description Reasons why files weren't registered. */
            skipped: string[];
            /**
             * @default {
             *       "added": [],
             *       "changed": [],
             *       "removed": [],
             *       "enabled_again": [],
             *       "kept": [],
             *       "kept_disabled": []
             *     }
             */
            changes: components["schemas"]["ResourceChanges"];
            /** @default [] */
            warnings: string[];
        };
        UpgradeReview: {
            /** @description Only changes that affect something. */
            changes: components["schemas"]["BehaviorChange"][];
        };
        UploadedPack: {
            /** @description Names the files in a plan or an installation. */
            source: string;
        };
        /** @description A user who was added, has logged in at least once, or has a role. */
        User: {
            name: string;
            /** @description The user is a program that may request tokens for other users. */
            is_service: boolean;
            /** @description The user was disabled or removed, so no credential is valid. */
            is_locked_out: boolean;
            roles: string[];
            has_sessions: boolean;
            has_api_keys: boolean;
            /** @description Null if it isn't among the latest sign-ins. */
            last_sign_in: string | null;
            /** @description Absent in the responses of releases before 0.4.0. */
            account?: components["schemas"]["UserAccount"] | null;
        };
        UserAccount: {
            source: components["schemas"]["UserSource"];
            status: components["schemas"]["UserStatus"];
            /** @description Null unless the user has a valid link to set a password. */
            link_expires_at: string | null;
        };
        /** @description Properties of a user that StackStorm stores but offers no way to set. */
        UserFile: {
            username: string;
            description: string | null;
            /**
             * @description The user is a program that may request tokens for other users.
             * @default false
             */
            is_service: boolean;
            /**
             * @description Names on other services, such as `slack: bobby`.
             * @default {}
             */
            nicknames: {
                [key: string]: string;
            };
        };
        /** @description The content of the caller's start page. */
        UserOverview: {
            /** @description The first 500 enabled actions that the caller may run, sorted by ref. */
            actions: components["schemas"]["RunnableAction"][];
            has_more_actions: boolean;
            /** @description `true` if all nodes apply `via` of new executions. Earlier releases ignore it. */
            supports_via: boolean | null;
            /** @description The latest 10 executions that the caller has started and may view, without tasks. */
            executions: components["schemas"]["ExecutionRow"][];
            /** @description The oldest 20 pending inquiries that the caller may answer. */
            inquiries: components["schemas"]["InquiryRow"][];
        };
        /** @description A valid token of a browser or a program, without the token itself. */
        UserSession: {
            id: string;
            is_browser: boolean;
            /** @description The request's cookie belongs to this session. */
            is_current: boolean;
            signed_in_at: string;
            expires_at: string;
        };
        /**
         * @description Where a user is defined: in Squall's store, in the password file, or anywhere else, such as a directory service.
         * @enum {string}
         */
        UserSource: "squall" | "password_file" | "other";
        /**
         * @description State of a user. One who is `invited` has yet to set a password.
         * @enum {string}
         */
        UserStatus: "active" | "invited" | "disabled" | "removed";
        /**
         * @description An intermediary that asks for an execution in a user's name.
         * @enum {string}
         */
        Via: "mcp";
        /** @description The reason why an execution makes no progress. */
        Wait: {
            /** @description Null if the execution is running or completed. */
            reason: components["schemas"]["WaitReason"] | null;
            /** @description Explanation of an outage, a closed window or a locked host. */
            message: string | null;
            /**
             * Format: uint64
             * @description Number of earlier executions that also wait for a runner of its pool.
             */
            ahead: number | null;
            /** @description The inquiry for which a workflow has paused. */
            inquiry: string | null;
            /** @description The execution's pool; null for the default pool. */
            pool: string | null;
            /** @description The earliest start of a delayed execution, the end of a wait, or the time at which one fails whose pool has no runner. */
            until: string | null;
            paused_by: string | null;
            /** @description Ref of the policy whose window opens at `until`. The reason is then `start_time`. */
            window?: string | null;
            /** @description The concurrency policies whose permits the execution waits for. */
            policies: components["schemas"]["PolicyWait"][];
            /** @description The approvals of protected hosts for which the execution, or a task of its run, waits. */
            protections?: components["schemas"]["HostProtection"][];
        };
        /**
         * @description The thing that an execution waits for, or from `no_majority` on the outage that holds it up.
         * @enum {string}
         */
        WaitReason: "policy" | "start_time" | "runner" | "response" | "pause" | "tasks" | "outside_system" | "time" | "signal" | "no_majority" | "coordinator" | "workflow_state" | "bus" | "no_runner" | "secret" | "choices";
        /**
         * @description The body that a webhook expects.
         * @enum {string}
         */
        WebhookFormat: "json" | "slack" | "teams" | "pagerduty";
        /**
         * @description Body of the response to an accepted delivery: that of the event, or none.
         * @enum {string}
         */
        WebhookResponse: "echo" | "empty";
        WebhookRoute: {
            url: string;
            /** @default json */
            format: components["schemas"]["WebhookFormat"];
            routing_key?: string | null;
            /** @description Replaces the format: a mapping that is sent as JSON, or a text. Its strings are templates that can read `message`. */
            body?: unknown;
            /** @default {} */
            headers: {
                [key: string]: string;
            };
            ca_cert?: string | null;
        };
        /**
         * @description The system that signs a webhook's requests. With `any`, requests need a login instead.
         * @enum {string}
         */
        WebhookSender: "github" | "gitlab" | "slack" | "stripe" | "grafana" | "standard" | "hmac" | "any";
        /** @description Settings of a webhook's URL: the signature that replaces the login, and the response. */
        WebhookSettings: {
            id: string;
            ref: string;
            pack: string;
            name: string;
            description?: string | null;
            /**
             * @description Disabled settings have no effect.
             * @default true
             */
            enabled: boolean;
            /** @description The `url` of the rules' triggers, without slashes at its ends. */
            url: string;
            sender: components["schemas"]["WebhookSender"];
            /**
             * @description Names of system-scoped datastore keys, or references to external secrets: one, or two during a rotation.
             * @default []
             */
            secret_keys: string[];
            signature?: components["schemas"]["SignatureOptions"] | null;
            /** @description `echo` by default. */
            response?: components["schemas"]["WebhookResponse"] | null;
            /** @default  */
            metadata_file: string;
        };
        /**
         * @description Handling of an event whose key has an execution that hasn't completed.
         * @enum {string}
         */
        WhileRunning: "run" | "skip" | "queue" | "replace";
        /** @description The parts of a workflow that its tests reach. */
        WorkflowCoverage: {
            /**
             * Format: uint
             * @description Number of tasks in the workflow.
             */
            tasks: number;
            /**
             * Format: uint
             * @description Number of entries of `next` in all tasks.
             */
            transitions: number;
            missed_tasks: string[];
            missed_transitions: components["schemas"]["MissedTransition"][];
        };
        WorkflowEdge: {
            from: string;
            to: string;
            /**
             * Format: uint
             * @description Position among the task's transitions; absent in action chains.
             */
            transition?: number | null;
            /** @description The condition: an expression in Orquesta, a clause such as `on-success` in Mistral, and a status in action chains. */
            when: string | null;
        };
        /** @enum {string} */
        WorkflowEngine: "orquesta" | "action-chain" | "mistral";
        /** @description A fault of a workflow's definition. */
        WorkflowFault: {
            type: components["schemas"]["WorkflowFaultKind"];
            message: string;
            /** @description Path in the definition; null for its root. */
            spec_path: string | null;
            /** @description Path in the schema of Orquesta's definitions. */
            schema_path: string | null;
            /** @description Only for faults of expressions and variables; null if the language is unclear. */
            language?: components["schemas"]["ExpressionLanguage"] | null;
            expression?: string | null;
            /** @description Only for faults that don't keep the workflow from starting. */
            severity?: components["schemas"]["WorkflowFaultSeverity"] | null;
        };
        /**
         * @description `content` concerns the use of actions, and `context` that of variables.
         * @enum {string}
         */
        WorkflowFaultKind: "content" | "context" | "expression" | "semantic" | "syntax";
        /** @enum {string} */
        WorkflowFaultSeverity: "warning";
        WorkflowGraph: {
            /** @description Names of the tasks with which the workflow starts. */
            starts: string[];
            /** @description Names of the tasks that start after the workflow has failed. */
            on_failure?: string[];
            /** @description Names of the tasks that start last, whatever the outcome. */
            finally?: string[];
            nodes: components["schemas"]["WorkflowNode"][];
            edges: components["schemas"]["WorkflowEdge"][];
        };
        /** @description The preceding tasks that a join waits for: `all`, or a number of them. */
        WorkflowJoin: "all" | number;
        /** @description A task or an engine command. Those of action chains, and Mistral's commands, only have a name, a kind and an action. */
        WorkflowNode: {
            name: string;
            kind: components["schemas"]["WorkflowNodeKind"];
            action: string | null;
            with_items?: boolean | null;
            join?: components["schemas"]["WorkflowJoin"] | null;
            /** @description `true` if the task runs once for each of several transitions that lead to it. */
            split?: boolean | null;
            /** @description `true` if transitions lead from the task back to it. */
            cyclic?: boolean | null;
            /** @description `true` if the task can be retried. */
            retries?: boolean | null;
        };
        /** @enum {string} */
        WorkflowNodeKind: "task" | "command";
        /** @description Status of a workflow or a task instance: that of an execution, `retrying`, or the text `null` before it has started. */
        WorkflowStatus: ("null" | "retrying") | components["schemas"]["Status"];
        /**
         * @description A task instance: there is one for each time that the workflow reaches a task. In action chains it only has an id, a
         *     name, a status, a start and an end.
         */
        WorkflowTask: {
            /** @description In action chains the id of the execution, or null if that could not be requested. */
            id: string | null;
            /**
             * Format: uint32
             * @description Number of the instance in the workflow.
             */
            seq?: number | null;
            /** @description Name of the task. */
            task: string;
            /** Format: uint32 */
            route?: number | null;
            status: components["schemas"]["WorkflowStatus"];
            created?: string | null;
            updated?: string | null;
            started: string | null;
            ended: string | null;
            /**
             * @description The transitions that led here, with the numbers of the instances that they came from. Orquesta names them
             *     `TASK__tNUMBER`, and Mistral `TASK`.
             */
            before?: {
                [key: string]: number;
            } | null;
            /** @description `true` for a step whose condition was false, or whose list was empty. Its status is `succeeded`. */
            skipped?: boolean | null;
            /**
             * Format: uint
             * @description Number of items, once the task has completed.
             */
            items?: number | null;
            /** @description Number of items by status. Without `view=row`, only completed tasks have it. */
            item_counts?: {
                [key: string]: number;
            } | null;
            /** @description With `view=row` and `depth`, the workflow that the task runs. */
            workflow?: components["schemas"]["WorkflowView"] | null;
            /** @description With `view=row`, the task's tries, oldest first. A task with items has the one that explains its status. */
            executions?: components["schemas"]["ExecutionRow"][] | null;
        };
        WorkflowTestReport: {
            /** @description The workflow's tests, and the pack's test files in which no workflow can be identified. */
            tests: components["schemas"]["TestResult"][];
            /** @description Null if the definition is invalid. */
            coverage: components["schemas"]["WorkflowCoverage"] | null;
        };
        /** @description A workflow's graph, and its task instances with their times. */
        WorkflowView: {
            id: string;
            engine: components["schemas"]["WorkflowEngine"];
            /** @description The execution that represents the workflow. */
            execution: string;
            status: components["schemas"]["WorkflowStatus"];
            created: string;
            updated: string;
            finished: string | null;
            /** @description Null if the definition has no valid graph. */
            graph: components["schemas"]["WorkflowGraph"] | null;
            /** @description Task instances, in the order in which they started. */
            tasks: components["schemas"]["WorkflowTask"][];
            /** @description `true` if there are more task instances. */
            truncated: boolean;
            /** @description The re-run that has continued the workflow since. */
            continued_by?: string | null;
            /** @description Set if cleanup tasks or a failure branch have run, and may have undone work that a re-run from a task relies on. */
            rerun_warning?: string | null;
            /** @description If present, the warning applies only to a re-run from one of these tasks. */
            rerun_warning_tasks?: string[] | null;
            /** @description With `view=row`, the value of `changed_since` for the next request. */
            as_of?: string | null;
        };
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
export type Action = components['schemas']['Action'];
export type ActionAlias = components['schemas']['ActionAlias'];
export type ActionParameters = components['schemas']['ActionParameters'];
export type ActionShares = components['schemas']['ActionShares'];
export type ActionSnapshot = components['schemas']['ActionSnapshot'];
export type AddedUser = components['schemas']['AddedUser'];
export type AfterRollback = components['schemas']['AfterRollback'];
export type AliasExecution = components['schemas']['AliasExecution'];
export type AliasExecutions = components['schemas']['AliasExecutions'];
export type AliasHelp = components['schemas']['AliasHelp'];
export type AliasHelpEntry = components['schemas']['AliasHelpEntry'];
export type AliasMatch = components['schemas']['AliasMatch'];
export type AnnouncementEvent = components['schemas']['AnnouncementEvent'];
export type ApiKey = components['schemas']['ApiKey'];
export type ApiVersion = components['schemas']['ApiVersion'];
export type ApplyChange = components['schemas']['ApplyChange'];
export type ApplyOperation = components['schemas']['ApplyOperation'];
export type ApplyPlan = components['schemas']['ApplyPlan'];
export type ApplyRun = components['schemas']['ApplyRun'];
export type ApplyStatus = components['schemas']['ApplyStatus'];
export type Approval = components['schemas']['Approval'];
export type AssignmentFile = components['schemas']['AssignmentFile'];
export type AuditEntry = components['schemas']['AuditEntry'];
export type AuditEvent = components['schemas']['AuditEvent'];
export type AuditOutcome = components['schemas']['AuditOutcome'];
export type Authentication = components['schemas']['Authentication'];
export type AuthenticationMethod = components['schemas']['AuthenticationMethod'];
export type BehaviorChange = components['schemas']['BehaviorChange'];
export type BlockingExecution = components['schemas']['BlockingExecution'];
export type BrowserSession = components['schemas']['BrowserSession'];
export type BulkChange = components['schemas']['BulkChange'];
export type BulkCount = components['schemas']['BulkCount'];
export type BulkFailure = components['schemas']['BulkFailure'];
export type BulkOperation = components['schemas']['BulkOperation'];
export type CellState = components['schemas']['CellState'];
export type ChangedCollection = components['schemas']['ChangedCollection'];
export type ChangedFile = components['schemas']['ChangedFile'];
export type ChangedResource = components['schemas']['ChangedResource'];
export type ChatRoute = components['schemas']['ChatRoute'];
export type CheckState = components['schemas']['CheckState'];
export type Choice = components['schemas']['Choice'];
export type Choices = components['schemas']['Choices'];
export type CleanupKind = components['schemas']['CleanupKind'];
export type ClusterComponent = components['schemas']['ClusterComponent'];
export type ClusterMember = components['schemas']['ClusterMember'];
export type ClusterNode = components['schemas']['ClusterNode'];
export type ClusterStatus = components['schemas']['ClusterStatus'];
export type ClusterWork = components['schemas']['ClusterWork'];
export type CollectionChangeEvent = components['schemas']['CollectionChangeEvent'];
export type ComponentRedundancy = components['schemas']['ComponentRedundancy'];
export type Config = components['schemas']['Config'];
export type ConfigSchema = components['schemas']['ConfigSchema'];
export type ContextChainTask = components['schemas']['ContextChainTask'];
export type ContextLink = components['schemas']['ContextLink'];
export type ContextParent = components['schemas']['ContextParent'];
export type ContextRerun = components['schemas']['ContextRerun'];
export type ContextTask = components['schemas']['ContextTask'];
export type ContextTrace = components['schemas']['ContextTrace'];
export type CreatedApiKey = components['schemas']['CreatedApiKey'];
export type CredentialLocation = components['schemas']['CredentialLocation'];
export type CurrentUser = components['schemas']['CurrentUser'];
export type CurrentUserRoles = components['schemas']['CurrentUserRoles'];
export type Dependency = components['schemas']['Dependency'];
export type Duty = components['schemas']['Duty'];
export type DutyAssignment = components['schemas']['DutyAssignment'];
export type EnforcedAction = components['schemas']['EnforcedAction'];
export type EnforcedExecution = components['schemas']['EnforcedExecution'];
export type EnforcedInstance = components['schemas']['EnforcedInstance'];
export type EnforcedRule = components['schemas']['EnforcedRule'];
export type EnforcedRunner = components['schemas']['EnforcedRunner'];
export type EnforcementStatus = components['schemas']['EnforcementStatus'];
export type Error = components['schemas']['Error'];
export type Evaluation = components['schemas']['Evaluation'];
export type Execution = components['schemas']['Execution'];
export type ExecutionContext = components['schemas']['ExecutionContext'];
export type ExecutionDefinition = components['schemas']['ExecutionDefinition'];
export type ExecutionEntry = components['schemas']['ExecutionEntry'];
export type ExecutionFile = components['schemas']['ExecutionFile'];
export type ExecutionFilterValues = components['schemas']['ExecutionFilterValues'];
export type ExecutionParameters = components['schemas']['ExecutionParameters'];
export type ExecutionPreview = components['schemas']['ExecutionPreview'];
export type ExecutionRerunLink = components['schemas']['ExecutionRerunLink'];
export type ExecutionRow = components['schemas']['ExecutionRow'];
export type ExecutionTable = components['schemas']['ExecutionTable'];
export type ExecutionTask = components['schemas']['ExecutionTask'];
export type Expectation = components['schemas']['Expectation'];
export type ExportedPack = components['schemas']['ExportedPack'];
export type ExportedTest = components['schemas']['ExportedTest'];
export type ExpressionLanguage = components['schemas']['ExpressionLanguage'];
export type FailedHost = components['schemas']['FailedHost'];
export type FailureCounts = components['schemas']['FailureCounts'];
export type FailureOrigin = components['schemas']['FailureOrigin'];
export type FailureSummary = components['schemas']['FailureSummary'];
export type FileChangeKind = components['schemas']['FileChangeKind'];
export type FileDifference = components['schemas']['FileDifference'];
export type FileKind = components['schemas']['FileKind'];
export type FileRef = components['schemas']['FileRef'];
export type FormatVersions = components['schemas']['FormatVersions'];
export type Histogram = components['schemas']['Histogram'];
export type HistogramBar = components['schemas']['HistogramBar'];
export type HistoryKind = components['schemas']['HistoryKind'];
export type Host = components['schemas']['Host'];
export type HostAccess = components['schemas']['HostAccess'];
export type HostAccessKind = components['schemas']['HostAccessKind'];
export type HostChoice = components['schemas']['HostChoice'];
export type HostDetails = components['schemas']['HostDetails'];
export type HostKey = components['schemas']['HostKey'];
export type HostLock = components['schemas']['HostLock'];
export type HostPolicy = components['schemas']['HostPolicy'];
export type HostProtection = components['schemas']['HostProtection'];
export type IndexCounts = components['schemas']['IndexCounts'];
export type IndexErrorKind = components['schemas']['IndexErrorKind'];
export type IndexStatus = components['schemas']['IndexStatus'];
export type IndexedPack = components['schemas']['IndexedPack'];
export type IndexedPackCount = components['schemas']['IndexedPackCount'];
export type InquiringWorkflow = components['schemas']['InquiringWorkflow'];
export type Inquiry = components['schemas']['Inquiry'];
export type InquiryEntry = components['schemas']['InquiryEntry'];
export type InquiryResponse = components['schemas']['InquiryResponse'];
export type InquiryRow = components['schemas']['InquiryRow'];
export type InstanceStatus = components['schemas']['InstanceStatus'];
export type Invocation = components['schemas']['Invocation'];
export type KeyRotation = components['schemas']['KeyRotation'];
export type KeyValuePair = components['schemas']['KeyValuePair'];
export type LastLoginTest = components['schemas']['LastLoginTest'];
export type LimitedUser = components['schemas']['LimitedUser'];
export type ListedFile = components['schemas']['ListedFile'];
export type ListedHost = components['schemas']['ListedHost'];
export type LiveAction = components['schemas']['LiveAction'];
export type LiveActionEvent = components['schemas']['LiveActionEvent'];
export type LoginCheck = components['schemas']['LoginCheck'];
export type LoginStep = components['schemas']['LoginStep'];
export type LoginTest = components['schemas']['LoginTest'];
export type MailRoute = components['schemas']['MailRoute'];
export type Maintenance = components['schemas']['Maintenance'];
export type ManagedKind = components['schemas']['ManagedKind'];
export type MappingFile = components['schemas']['MappingFile'];
export type MemberHealth = components['schemas']['MemberHealth'];
export type MissedTransition = components['schemas']['MissedTransition'];
export type NamePattern = components['schemas']['NamePattern'];
export type NewLeader = components['schemas']['NewLeader'];
export type NodeCordon = components['schemas']['NodeCordon'];
export type NodeLease = components['schemas']['NodeLease'];
export type NodeReadiness = components['schemas']['NodeReadiness'];
export type NodeSession = components['schemas']['NodeSession'];
export type NodeWarning = components['schemas']['NodeWarning'];
export type OldestWaitingExecution = components['schemas']['OldestWaitingExecution'];
export type OutputBeginEvent = components['schemas']['OutputBeginEvent'];
export type OutputChunk = components['schemas']['OutputChunk'];
export type OutputEvent = components['schemas']['OutputEvent'];
export type OutputLines = components['schemas']['OutputLines'];
export type OutputType = components['schemas']['OutputType'];
export type OwnPermissions = components['schemas']['OwnPermissions'];
export type Pack = components['schemas']['Pack'];
export type PackDependents = components['schemas']['PackDependents'];
export type PackExecution = components['schemas']['PackExecution'];
export type PackFile = components['schemas']['PackFile'];
export type PackIndex = components['schemas']['PackIndex'];
export type PackIndexHealth = components['schemas']['PackIndexHealth'];
export type PackNode = components['schemas']['PackNode'];
export type PackNodes = components['schemas']['PackNodes'];
export type PackPlan = components['schemas']['PackPlan'];
export type PackResourceKind = components['schemas']['PackResourceKind'];
export type PackRevision = components['schemas']['PackRevision'];
export type PackSearchResult = components['schemas']['PackSearchResult'];
export type PackSetup = components['schemas']['PackSetup'];
export type PackState = components['schemas']['PackState'];
export type PackStates = components['schemas']['PackStates'];
export type PackTree = components['schemas']['PackTree'];
export type PasswordLink = components['schemas']['PasswordLink'];
export type PasswordLinkOwner = components['schemas']['PasswordLinkOwner'];
export type PendingPurge = components['schemas']['PendingPurge'];
export type PermissionDecision = components['schemas']['PermissionDecision'];
export type PermissionGrant = components['schemas']['PermissionGrant'];
export type PermissionReason = components['schemas']['PermissionReason'];
export type PermissionTypes = components['schemas']['PermissionTypes'];
export type PermissionTypesByResource = components['schemas']['PermissionTypesByResource'];
export type PermitExecution = components['schemas']['PermitExecution'];
export type Policy = components['schemas']['Policy'];
export type PolicyPermits = components['schemas']['PolicyPermits'];
export type PolicyType = components['schemas']['PolicyType'];
export type PolicyWait = components['schemas']['PolicyWait'];
export type Pool = components['schemas']['Pool'];
export type ProtectionKind = components['schemas']['ProtectionKind'];
export type PurgeOutcome = components['schemas']['PurgeOutcome'];
export type PurgeProgress = components['schemas']['PurgeProgress'];
export type PythonSettings = components['schemas']['PythonSettings'];
export type Rate = components['schemas']['Rate'];
export type RbacChanges = components['schemas']['RbacChanges'];
export type RbacDefinitions = components['schemas']['RbacDefinitions'];
export type RbacPlan = components['schemas']['RbacPlan'];
export type RbacPreview = components['schemas']['RbacPreview'];
export type RbacStatus = components['schemas']['RbacStatus'];
export type ReEmittedTriggerInstance = components['schemas']['ReEmittedTriggerInstance'];
export type Redundancy = components['schemas']['Redundancy'];
export type RedundancyState = components['schemas']['RedundancyState'];
export type RegisteredCounts = components['schemas']['RegisteredCounts'];
export type RegisteredPacks = components['schemas']['RegisteredPacks'];
export type RejectedDelivery = components['schemas']['RejectedDelivery'];
export type ReportedNodeState = components['schemas']['ReportedNodeState'];
export type RerunPreview = components['schemas']['RerunPreview'];
export type RerunStart = components['schemas']['RerunStart'];
export type ResourceChanges = components['schemas']['ResourceChanges'];
export type RevisionCause = components['schemas']['RevisionCause'];
export type RevokedTokens = components['schemas']['RevokedTokens'];
export type Role = components['schemas']['Role'];
export type RoleAssignment = components['schemas']['RoleAssignment'];
export type RoleFile = components['schemas']['RoleFile'];
export type RoleGrant = components['schemas']['RoleGrant'];
export type RotationWalk = components['schemas']['RotationWalk'];
export type Route = components['schemas']['Route'];
export type RouteCoverage = components['schemas']['RouteCoverage'];
export type RouteEvent = components['schemas']['RouteEvent'];
export type RouteScope = components['schemas']['RouteScope'];
export type RouteTest = components['schemas']['RouteTest'];
export type RowState = components['schemas']['RowState'];
export type Rule = components['schemas']['Rule'];
export type RuleAction = components['schemas']['RuleAction'];
export type RuleActivity = components['schemas']['RuleActivity'];
export type RuleEnforcement = components['schemas']['RuleEnforcement'];
export type RuleEnforcementView = components['schemas']['RuleEnforcementView'];
export type RuleMute = components['schemas']['RuleMute'];
export type RuleSnapshot = components['schemas']['RuleSnapshot'];
export type RuleSuspension = components['schemas']['RuleSuspension'];
export type RuleTrial = components['schemas']['RuleTrial'];
export type RuleTrials = components['schemas']['RuleTrials'];
export type RuleTrigger = components['schemas']['RuleTrigger'];
export type RuleType = components['schemas']['RuleType'];
export type RulesActivity = components['schemas']['RulesActivity'];
export type RunnableAction = components['schemas']['RunnableAction'];
export type RunnerInfo = components['schemas']['RunnerInfo'];
export type RunnerSnapshot = components['schemas']['RunnerSnapshot'];
export type RunnerType = components['schemas']['RunnerType'];
export type Schedule = components['schemas']['Schedule'];
export type ScheduleStart = components['schemas']['ScheduleStart'];
export type ScheduleState = components['schemas']['ScheduleState'];
export type ScheduledRun = components['schemas']['ScheduledRun'];
export type Scope = components['schemas']['Scope'];
export type ScriptAction = components['schemas']['ScriptAction'];
export type ScriptFile = components['schemas']['ScriptFile'];
export type ScriptHosts = components['schemas']['ScriptHosts'];
export type ScriptLanguage = components['schemas']['ScriptLanguage'];
export type ScriptParameter = components['schemas']['ScriptParameter'];
export type ScriptParameterType = components['schemas']['ScriptParameterType'];
export type ScriptPreview = components['schemas']['ScriptPreview'];
export type ScriptProblem = components['schemas']['ScriptProblem'];
export type SecretReferenceCheck = components['schemas']['SecretReferenceCheck'];
export type SecretReferenceChecks = components['schemas']['SecretReferenceChecks'];
export type SecretsCursor = components['schemas']['SecretsCursor'];
export type SecretsKind = components['schemas']['SecretsKind'];
export type SensorAssignment = components['schemas']['SensorAssignment'];
export type SensorLine = components['schemas']['SensorLine'];
export type SensorLogLevel = components['schemas']['SensorLogLevel'];
export type SensorOutput = components['schemas']['SensorOutput'];
export type SensorReport = components['schemas']['SensorReport'];
export type SensorState = components['schemas']['SensorState'];
export type SensorStatus = components['schemas']['SensorStatus'];
export type SensorType = components['schemas']['SensorType'];
export type ServiceCapabilities = components['schemas']['ServiceCapabilities'];
export type ServiceGroups = components['schemas']['ServiceGroups'];
export type ServiceKind = components['schemas']['ServiceKind'];
export type ServiceMember = components['schemas']['ServiceMember'];
export type ServiceMembers = components['schemas']['ServiceMembers'];
export type SessionUser = components['schemas']['SessionUser'];
export type SignInMethods = components['schemas']['SignInMethods'];
export type SignatureAlgorithm = components['schemas']['SignatureAlgorithm'];
export type SignatureEncoding = components['schemas']['SignatureEncoding'];
export type SignatureOptions = components['schemas']['SignatureOptions'];
export type SshKey = components['schemas']['SshKey'];
export type SsoStatus = components['schemas']['SsoStatus'];
export type Status = components['schemas']['Status'];
export type StatusChange = components['schemas']['StatusChange'];
export type TableCell = components['schemas']['TableCell'];
export type TableColumn = components['schemas']['TableColumn'];
export type TableRow = components['schemas']['TableRow'];
export type Tag = components['schemas']['Tag'];
export type Team = components['schemas']['Team'];
export type TestFailure = components['schemas']['TestFailure'];
export type TestResult = components['schemas']['TestResult'];
export type TestStatus = components['schemas']['TestStatus'];
export type Throttle = components['schemas']['Throttle'];
export type TickFailure = components['schemas']['TickFailure'];
export type TickOutcome = components['schemas']['TickOutcome'];
export type Timer = components['schemas']['Timer'];
export type Token = components['schemas']['Token'];
export type TokenValidation = components['schemas']['TokenValidation'];
export type Trace = components['schemas']['Trace'];
export type TraceCause = components['schemas']['TraceCause'];
export type TraceCauseKind = components['schemas']['TraceCauseKind'];
export type TraceComponent = components['schemas']['TraceComponent'];
export type TransferredFile = components['schemas']['TransferredFile'];
export type TrialDecision = components['schemas']['TrialDecision'];
export type TrialResult = components['schemas']['TrialResult'];
export type TriedCriterion = components['schemas']['TriedCriterion'];
export type Trigger = components['schemas']['Trigger'];
export type TriggerInstance = components['schemas']['TriggerInstance'];
export type TriggerInstanceEntry = components['schemas']['TriggerInstanceEntry'];
export type TriggerInstanceRow = components['schemas']['TriggerInstanceRow'];
export type TriggerInstanceSnapshot = components['schemas']['TriggerInstanceSnapshot'];
export type TriggerSnapshot = components['schemas']['TriggerSnapshot'];
export type TriggerType = components['schemas']['TriggerType'];
export type TriggerTypeSnapshot = components['schemas']['TriggerTypeSnapshot'];
export type UnreportedSensor = components['schemas']['UnreportedSensor'];
export type UnsentMessage = components['schemas']['UnsentMessage'];
export type UnsentStatus = components['schemas']['UnsentStatus'];
export type UpdateOutcome = components['schemas']['UpdateOutcome'];
export type UpdatedPack = components['schemas']['UpdatedPack'];
export type UpgradeReview = components['schemas']['UpgradeReview'];
export type UploadedPack = components['schemas']['UploadedPack'];
export type User = components['schemas']['User'];
export type UserAccount = components['schemas']['UserAccount'];
export type UserFile = components['schemas']['UserFile'];
export type UserOverview = components['schemas']['UserOverview'];
export type UserSession = components['schemas']['UserSession'];
export type UserSource = components['schemas']['UserSource'];
export type UserStatus = components['schemas']['UserStatus'];
export type Via = components['schemas']['Via'];
export type Wait = components['schemas']['Wait'];
export type WaitReason = components['schemas']['WaitReason'];
export type WebhookFormat = components['schemas']['WebhookFormat'];
export type WebhookResponse = components['schemas']['WebhookResponse'];
export type WebhookRoute = components['schemas']['WebhookRoute'];
export type WebhookSender = components['schemas']['WebhookSender'];
export type WebhookSettings = components['schemas']['WebhookSettings'];
export type WhileRunning = components['schemas']['WhileRunning'];
export type WorkflowCoverage = components['schemas']['WorkflowCoverage'];
export type WorkflowEdge = components['schemas']['WorkflowEdge'];
export type WorkflowEngine = components['schemas']['WorkflowEngine'];
export type WorkflowFault = components['schemas']['WorkflowFault'];
export type WorkflowFaultKind = components['schemas']['WorkflowFaultKind'];
export type WorkflowFaultSeverity = components['schemas']['WorkflowFaultSeverity'];
export type WorkflowGraph = components['schemas']['WorkflowGraph'];
export type WorkflowJoin = components['schemas']['WorkflowJoin'];
export type WorkflowNode = components['schemas']['WorkflowNode'];
export type WorkflowNodeKind = components['schemas']['WorkflowNodeKind'];
export type WorkflowStatus = components['schemas']['WorkflowStatus'];
export type WorkflowTask = components['schemas']['WorkflowTask'];
export type WorkflowTestReport = components['schemas']['WorkflowTestReport'];
export type WorkflowView = components['schemas']['WorkflowView'];
export type $defs = Record<string, never>;
export interface operations {
    get: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the version. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApiVersion"];
                };
            };
        };
    };
    get_actionalias: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by name, pack. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                name?: string;
                pack?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List action aliases. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionAlias"][];
                };
            };
        };
    };
    post_actionalias: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack: string;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    action_ref: string;
                    formats?: (string | {
                        display?: string | null;
                        representation?: string[] | null;
                        match_multiple?: boolean | null;
                    })[] | null;
                    ack?: Record<string, unknown> | null;
                    result?: Record<string, unknown> | null;
                    extra?: Record<string, unknown> | null;
                    immutable_parameters?: Record<string, unknown> | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create an action alias. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionAlias"];
                };
            };
        };
    };
    get_actionalias_help: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                pack?: string;
                /** @description Only commands in which this regular expression finds a match, ignoring case. */
                filter?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List chat commands with their descriptions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AliasHelp"];
                };
            };
        };
    };
    post_actionalias_match: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    command: string;
                };
            };
        };
        responses: {
            /** @description Find the action alias that matches a command. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AliasMatch"];
                };
            };
        };
    };
    get_actionalias_ref: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an action alias. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionAlias"];
                };
            };
        };
    };
    put_actionalias_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                /** @description Here: id. */
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack: string;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    action_ref: string;
                    formats?: (string | {
                        display?: string | null;
                        representation?: string[] | null;
                        match_multiple?: boolean | null;
                    })[] | null;
                    ack?: Record<string, unknown> | null;
                    result?: Record<string, unknown> | null;
                    extra?: Record<string, unknown> | null;
                    immutable_parameters?: Record<string, unknown> | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace an action alias, by id or ref. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionAlias"];
                };
            };
        };
    };
    delete_actionalias_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete an action alias. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_actions: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                name?: string;
                pack?: string;
                /** @description Only actions that have a tag of this name. */
                tags?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List actions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"][];
                };
            };
        };
    };
    post_actions: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    title?: string | null;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    internal?: boolean | null;
                    runner_type: string;
                    /** @default  */
                    entry_point?: string | null;
                    pool?: string | null;
                    parameters?: Record<string, unknown> | null;
                    output_schema?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    notify?: {
                        "on-complete"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                        "on-success"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                        "on-failure"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                    } | null;
                    data_files?: {
                        file_path: string;
                        content: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create an action. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    post_actions_scripts: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    pack: string;
                    name: string;
                    /** @description Name that people see. By default, it is made from `name`. */
                    title?: string | null;
                    description?: string | null;
                    /** @description Text of the script. */
                    script: string;
                    /**
                     * @description Applies to a script that doesn't start with `#!`. By default, it is detected.
                     * @enum {string|null}
                     */
                    language?: "shell" | "python" | null;
                    /** @default [] */
                    parameters?: {
                        name: string;
                        /**
                         * @default string
                         * @enum {string}
                         */
                        type?: "string" | "integer" | "number" | "boolean" | "secret" | "file";
                        /** @description How the script gets the value: `$VARIABLE`, `$1` or `--option`. The default is a variable with the name in upper case. */
                        passed_as?: string | null;
                        description?: string | null;
                        /**
                         * @description Has no effect on a boolean, or together with `default` or `setting`.
                         * @default false
                         */
                        required?: boolean;
                        /** @description The default as text. Secrets and files can't have one. */
                        default?: string | null;
                        /**
                         * @description For a string: the permitted values.
                         * @default []
                         */
                        choices?: string[];
                        /** @description For a secret: the setting of the pack that holds it. Nobody is then asked for the value. */
                        setting?: string | null;
                    }[];
                    /** @description Time after which the script is stopped, such as `30m`. The default is `1h`. */
                    timeout?: string | null;
                    /**
                     * @description Run the script as root.
                     * @default false
                     */
                    sudo?: boolean;
                    /** @description Run the script over SSH instead of on the node. */
                    remote?: {
                        /**
                         * @description Each is `[USER@]HOST[:PORT]`. Without any, whoever runs the action names them.
                         * @default []
                         */
                        hosts?: string[];
                        /** @description Setting of the pack that holds the private SSH key. By default, the node's own keys are used. */
                        key_setting?: string | null;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Create an action from a script. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    post_actions_scripts_preview: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    pack: string;
                    name: string;
                    /** @description Name that people see. By default, it is made from `name`. */
                    title?: string | null;
                    description?: string | null;
                    /** @description Text of the script. */
                    script: string;
                    /**
                     * @description Applies to a script that doesn't start with `#!`. By default, it is detected.
                     * @enum {string|null}
                     */
                    language?: "shell" | "python" | null;
                    /** @default [] */
                    parameters?: {
                        name: string;
                        /**
                         * @default string
                         * @enum {string}
                         */
                        type?: "string" | "integer" | "number" | "boolean" | "secret" | "file";
                        /** @description How the script gets the value: `$VARIABLE`, `$1` or `--option`. The default is a variable with the name in upper case. */
                        passed_as?: string | null;
                        description?: string | null;
                        /**
                         * @description Has no effect on a boolean, or together with `default` or `setting`.
                         * @default false
                         */
                        required?: boolean;
                        /** @description The default as text. Secrets and files can't have one. */
                        default?: string | null;
                        /**
                         * @description For a string: the permitted values.
                         * @default []
                         */
                        choices?: string[];
                        /** @description For a secret: the setting of the pack that holds it. Nobody is then asked for the value. */
                        setting?: string | null;
                    }[];
                    /** @description Time after which the script is stopped, such as `30m`. The default is `1h`. */
                    timeout?: string | null;
                    /**
                     * @description Run the script as root.
                     * @default false
                     */
                    sudo?: boolean;
                    /** @description Run the script over SSH instead of on the node. */
                    remote?: {
                        /**
                         * @description Each is `[USER@]HOST[:PORT]`. Without any, whoever runs the action names them.
                         * @default []
                         */
                        hosts?: string[];
                        /** @description Setting of the pack that holds the private SSH key. By default, the node's own keys are used. */
                        key_setting?: string | null;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Check a script, and return the files of its action without saving them. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ScriptPreview"];
                };
            };
        };
    };
    get_actions_views_entry_point_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an action's entry point file. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    get_actions_views_overview: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                name?: string;
                pack?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List actions with their runners' parameters. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"][];
                };
            };
        };
    };
    get_actions_views_overview_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an action with its runner's parameters. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    get_actions_views_parameters_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the parameters of an action and its runner. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionParameters"];
                };
            };
        };
    };
    get_actions_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an action by ref or id. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    put_actions_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    title?: string | null;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    internal?: boolean | null;
                    runner_type: string;
                    /** @default  */
                    entry_point?: string | null;
                    pool?: string | null;
                    parameters?: Record<string, unknown> | null;
                    output_schema?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    notify?: {
                        "on-complete"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                        "on-success"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                        "on-failure"?: {
                            message?: string | null;
                            data?: Record<string, unknown> | null;
                            routes?: unknown[] | null;
                            channels?: unknown[] | null;
                        } | null;
                    } | null;
                    data_files?: {
                        file_path: string;
                        content: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace an action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    delete_actions_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Also delete the action's entry point and metadata file, unless other actions use them. */
                    remove_files?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Delete an action. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_actions_ref_choices_parameter: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
                parameter: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the permitted values of a parameter. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Choices"];
                };
            };
        };
    };
    post_actions_ref_clone: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Pack of the clone. */
                    dest_pack: string;
                    /** @description Name of the clone. */
                    dest_action: string;
                    /** @description Replace an existing action of that name. */
                    overwrite?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Clone an action. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    get_actions_ref_script: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the script and settings from which an action was created. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ScriptAction"];
                };
            };
        };
    };
    put_actions_ref_script: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    pack: string;
                    name: string;
                    /** @description Name that people see. By default, it is made from `name`. */
                    title?: string | null;
                    description?: string | null;
                    /** @description Text of the script. */
                    script: string;
                    /**
                     * @description Applies to a script that doesn't start with `#!`. By default, it is detected.
                     * @enum {string|null}
                     */
                    language?: "shell" | "python" | null;
                    /** @default [] */
                    parameters?: {
                        name: string;
                        /**
                         * @default string
                         * @enum {string}
                         */
                        type?: "string" | "integer" | "number" | "boolean" | "secret" | "file";
                        /** @description How the script gets the value: `$VARIABLE`, `$1` or `--option`. The default is a variable with the name in upper case. */
                        passed_as?: string | null;
                        description?: string | null;
                        /**
                         * @description Has no effect on a boolean, or together with `default` or `setting`.
                         * @default false
                         */
                        required?: boolean;
                        /** @description The default as text. Secrets and files can't have one. */
                        default?: string | null;
                        /**
                         * @description For a string: the permitted values.
                         * @default []
                         */
                        choices?: string[];
                        /** @description For a secret: the setting of the pack that holds it. Nobody is then asked for the value. */
                        setting?: string | null;
                    }[];
                    /** @description Time after which the script is stopped, such as `30m`. The default is `1h`. */
                    timeout?: string | null;
                    /**
                     * @description Run the script as root.
                     * @default false
                     */
                    sudo?: boolean;
                    /** @description Run the script over SSH instead of on the node. */
                    remote?: {
                        /**
                         * @description Each is `[USER@]HOST[:PORT]`. Without any, whoever runs the action names them.
                         * @default []
                         */
                        hosts?: string[];
                        /** @description Setting of the pack that holds the private SSH key. By default, the node's own keys are used. */
                        key_setting?: string | null;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Replace the script and settings of an action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Action"];
                };
            };
        };
    };
    post_aliasexecution: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Name of the alias, without its pack. */
                    name: string;
                    /** @description One of the alias's formats. */
                    format: string;
                    command: string;
                    /** @description The command's sender in the chat. */
                    user?: string | null;
                    source_channel: string;
                    /** @description Any data, which the notification passes back. */
                    source_context?: unknown;
                    /** @description Former name of `notification_route`. */
                    notification_channel?: string | null;
                    /** @description Route of the notification that is sent when the execution completes. */
                    notification_route?: string | null;
                };
            };
        };
        responses: {
            /** @description Run a command with a given action alias. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AliasExecution"];
                };
            };
        };
    };
    post_aliasexecution_match_and_execute: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    command: string;
                    source_channel: string;
                    /** @description The command's sender in the chat. */
                    user: string;
                    /** @description Any data, which the notification passes back. */
                    source_context?: unknown;
                    /** @description Former name of `notification_route`. */
                    notification_channel?: string | null;
                    /** @description Route of the notification that is sent when the execution completes. */
                    notification_route?: string | null;
                };
            };
        };
        responses: {
            /** @description Match a command to an action alias and run it. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AliasExecutions"];
                };
            };
        };
    };
    get_apikeys: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                /** @description Only this user's keys. */
                user?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List API keys. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApiKey"][];
                };
            };
        };
    };
    post_apikeys: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                    metadata?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description `true` by default. */
                    enabled?: boolean | null;
                    /** @description Id of an imported key, so that a second import is recognized. */
                    id?: string | null;
                    /** @description Ignored. */
                    uid?: string | null;
                    /** @description Hash of an existing key to import, as an export with `show_secrets` contains it. */
                    key_hash?: string | null;
                    /** @description Ignored. */
                    created_at?: string | null;
                    /**
                     * @description The only webhooks that the key may send to: the part of each URL after `/webhooks/`. An update without this field
                     *     keeps them.
                     */
                    webhooks?: string[] | null;
                };
            };
        };
        responses: {
            /** @description Create an API key. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["CreatedApiKey"];
                };
            };
        };
    };
    get_apikeys_id: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an API key. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApiKey"];
                };
            };
        };
    };
    put_apikeys_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                    metadata?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description `true` by default. */
                    enabled?: boolean | null;
                    /** @description Id of an imported key, so that a second import is recognized. */
                    id?: string | null;
                    /** @description Ignored. */
                    uid?: string | null;
                    /** @description Hash of an existing key to import, as an export with `show_secrets` contains it. */
                    key_hash?: string | null;
                    /** @description Ignored. */
                    created_at?: string | null;
                    /**
                     * @description The only webhooks that the key may send to: the part of each URL after `/webhooks/`. An update without this field
                     *     keeps them.
                     */
                    webhooks?: string[] | null;
                };
            };
        };
        responses: {
            /** @description Update an API key. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApiKey"];
                };
            };
        };
    };
    delete_apikeys_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete an API key. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_apply: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Directories have to be uploaded first, and replaced by the sources of their uploads. */
                    manifest: {
                        /** @description Tells this manifest from others that are applied to the same installation; `default` if absent. */
                        name?: string | null;
                        /** @default [] */
                        packs?: {
                            /** @description A directory relative to the manifest, such as `./shop`; the URL of a Git repository; or a name in the index. */
                            source: string;
                            /** @description Tag, branch or commit; the latest version if absent. */
                            version?: string | null;
                            /** @description Interpreter of the pack: an absolute path, or a name in each node's `PATH`. */
                            python?: string | null;
                            /** @description Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added. */
                            override_requirements?: string[] | null;
                            /** @description Names of packages to drop from the pack's requirements. */
                            exclude_requirements?: string[] | null;
                        }[];
                        /**
                         * @description Configurations by the ref of their pack. Secrets refer to the datastore: `{{ st2kv.system.NAME }}`.
                         * @default {}
                         */
                        configs?: {
                            [key: string]: {
                                [key: string]: unknown;
                            };
                        };
                        /**
                         * @description Overrides by the ref of their pack, or `_global` for all packs.
                         * @default {}
                         */
                        overrides?: {
                            [key: string]: {
                                actions?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                aliases?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                rules?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                sensors?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                            };
                        };
                        /**
                         * @description Values of unencrypted datastore keys in the system scope, by name.
                         * @default {}
                         */
                        keys?: {
                            [key: string]: string | number | boolean;
                        };
                        /** @default [] */
                        roles?: {
                            name: string;
                            description?: string | null;
                            /** @default [] */
                            permission_grants?: {
                                /** @description `pack:acme`, `action:acme:deploy`, …; absent for global permissions. */
                                resource_uid?: string | null;
                                permission_types: string[];
                            }[];
                        }[];
                        /**
                         * @description Names of roles by user.
                         * @default {}
                         */
                        assignments?: {
                            [key: string]: string[];
                        };
                        /**
                         * @description Names of roles by group of the directory service or identity provider.
                         * @default {}
                         */
                        mappings?: {
                            [key: string]: string[];
                        };
                        teams?: {
                            name: string;
                            description?: string | null;
                            /**
                             * @description Refs of the team's packs, which needn't be installed yet.
                             * @default []
                             */
                            packs?: string[];
                            /**
                             * @description Datastore keys of the system scope, such as `db.*`.
                             * @default []
                             */
                            keys?: string[];
                            /**
                             * @description URLs of webhooks, such as `db/*`.
                             * @default []
                             */
                            webhooks?: string[];
                            /**
                             * @description Pools that the team may use.
                             * @default []
                             */
                            pools?: string[];
                            /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
                            hosts?: string[];
                            /**
                             * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
                             * @default []
                             */
                            uses?: string[];
                            /**
                             * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
                             * @default {}
                             */
                            offers?: {
                                [key: string]: string[];
                            };
                            /** @description Operating-system user that runs the team's code. */
                            os_user?: string | null;
                            /**
                             * @description Members who deploy, configure and edit.
                             * @default []
                             */
                            maintainers?: string[];
                            /**
                             * @description Members who run, approve, mute and cancel.
                             * @default []
                             */
                            operators?: string[];
                            /**
                             * @description Members who only read.
                             * @default []
                             */
                            viewers?: string[];
                        }[];
                        /** @description Names of SSH keys. Missing ones are generated, and none is ever pruned. */
                        ssh_keys?: string[];
                        /** @description Settings of hosts, by name. */
                        hosts?: {
                            [key: string]: {
                                /** @description DNS name, IP address, or alias in the ssh configuration. The host's name by default. */
                                address?: string | null;
                                /** Format: uint16 */
                                port?: number | null;
                                user?: string | null;
                                groups?: string[];
                                /** @description Name of a stored SSH key. Without one, the credentials of the node or the action apply. */
                                key?: string | null;
                            } | null;
                        };
                    };
                    /**
                     * @description Remove the resources that earlier runs of the manifest created, and that it no longer lists.
                     * @default false
                     */
                    prune?: boolean;
                    /** @description Fail without changes if validation finds an error in a listed pack. */
                    strict?: boolean | null;
                    /** @description Digest of an approved plan. The run fails without changes if its own plan differs. */
                    expected_plan?: string | null;
                };
            };
        };
        responses: {
            /** @description Apply a manifest. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApplyRun"];
                };
            };
        };
    };
    post_apply_plan: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Directories have to be uploaded first, and replaced by the sources of their uploads. */
                    manifest: {
                        /** @description Tells this manifest from others that are applied to the same installation; `default` if absent. */
                        name?: string | null;
                        /** @default [] */
                        packs?: {
                            /** @description A directory relative to the manifest, such as `./shop`; the URL of a Git repository; or a name in the index. */
                            source: string;
                            /** @description Tag, branch or commit; the latest version if absent. */
                            version?: string | null;
                            /** @description Interpreter of the pack: an absolute path, or a name in each node's `PATH`. */
                            python?: string | null;
                            /** @description Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added. */
                            override_requirements?: string[] | null;
                            /** @description Names of packages to drop from the pack's requirements. */
                            exclude_requirements?: string[] | null;
                        }[];
                        /**
                         * @description Configurations by the ref of their pack. Secrets refer to the datastore: `{{ st2kv.system.NAME }}`.
                         * @default {}
                         */
                        configs?: {
                            [key: string]: {
                                [key: string]: unknown;
                            };
                        };
                        /**
                         * @description Overrides by the ref of their pack, or `_global` for all packs.
                         * @default {}
                         */
                        overrides?: {
                            [key: string]: {
                                actions?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                aliases?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                rules?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                                sensors?: {
                                    /** @description Applies to all resources of the kind. */
                                    defaults?: {
                                        enabled: boolean;
                                    } | null;
                                    /** @description Overrides of single resources, by name. */
                                    exceptions?: {
                                        [key: string]: {
                                            enabled: boolean;
                                        };
                                    };
                                } | null;
                            };
                        };
                        /**
                         * @description Values of unencrypted datastore keys in the system scope, by name.
                         * @default {}
                         */
                        keys?: {
                            [key: string]: string | number | boolean;
                        };
                        /** @default [] */
                        roles?: {
                            name: string;
                            description?: string | null;
                            /** @default [] */
                            permission_grants?: {
                                /** @description `pack:acme`, `action:acme:deploy`, …; absent for global permissions. */
                                resource_uid?: string | null;
                                permission_types: string[];
                            }[];
                        }[];
                        /**
                         * @description Names of roles by user.
                         * @default {}
                         */
                        assignments?: {
                            [key: string]: string[];
                        };
                        /**
                         * @description Names of roles by group of the directory service or identity provider.
                         * @default {}
                         */
                        mappings?: {
                            [key: string]: string[];
                        };
                        teams?: {
                            name: string;
                            description?: string | null;
                            /**
                             * @description Refs of the team's packs, which needn't be installed yet.
                             * @default []
                             */
                            packs?: string[];
                            /**
                             * @description Datastore keys of the system scope, such as `db.*`.
                             * @default []
                             */
                            keys?: string[];
                            /**
                             * @description URLs of webhooks, such as `db/*`.
                             * @default []
                             */
                            webhooks?: string[];
                            /**
                             * @description Pools that the team may use.
                             * @default []
                             */
                            pools?: string[];
                            /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
                            hosts?: string[];
                            /**
                             * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
                             * @default []
                             */
                            uses?: string[];
                            /**
                             * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
                             * @default {}
                             */
                            offers?: {
                                [key: string]: string[];
                            };
                            /** @description Operating-system user that runs the team's code. */
                            os_user?: string | null;
                            /**
                             * @description Members who deploy, configure and edit.
                             * @default []
                             */
                            maintainers?: string[];
                            /**
                             * @description Members who run, approve, mute and cancel.
                             * @default []
                             */
                            operators?: string[];
                            /**
                             * @description Members who only read.
                             * @default []
                             */
                            viewers?: string[];
                        }[];
                        /** @description Names of SSH keys. Missing ones are generated, and none is ever pruned. */
                        ssh_keys?: string[];
                        /** @description Settings of hosts, by name. */
                        hosts?: {
                            [key: string]: {
                                /** @description DNS name, IP address, or alias in the ssh configuration. The host's name by default. */
                                address?: string | null;
                                /** Format: uint16 */
                                port?: number | null;
                                user?: string | null;
                                groups?: string[];
                                /** @description Name of a stored SSH key. Without one, the credentials of the node or the action apply. */
                                key?: string | null;
                            } | null;
                        };
                    };
                    /**
                     * @description Remove the resources that earlier runs of the manifest created, and that it no longer lists.
                     * @default false
                     */
                    prune?: boolean;
                    /** @description Fail without changes if validation finds an error in a listed pack. */
                    strict?: boolean | null;
                    /** @description Digest of an approved plan. The run fails without changes if its own plan differs. */
                    expected_plan?: string | null;
                };
            };
        };
        responses: {
            /** @description Plan the changes that a manifest would make. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApplyRun"];
                };
            };
        };
    };
    get_apply_runs_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the plan and status of a manifest's run. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ApplyRun"];
                };
            };
        };
    };
    get_audit: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by timestamp. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Id of the entry after which the list continues. */
                after?: string;
                /** @description Comma-separated events: `change`, `sign_in` or `read`. */
                event?: string;
                /** @description Comma-separated outcomes: `succeeded`, `refused` or `failed`. */
                outcome?: string;
                user?: string;
                address?: string;
                resource_type?: string;
                /** @description A resource, or a prefix followed by `*`. */
                resource?: string;
                /** @description Only entries after this time. */
                timestamp_gt?: string;
                /** @description Only entries before this time. */
                timestamp_lt?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List audit log entries. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AuditEntry"][];
                };
            };
        };
    };
    get_audit_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an audit log entry. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AuditEntry"];
                };
            };
        };
    };
    post_callbacks_id_token: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
                token: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": unknown;
            };
        };
        responses: {
            /** @description Signal a workflow through its callback URL. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_chat: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    [key: string]: unknown;
                };
            };
        };
        responses: {
            /** @description Receive a signed message from the chat service. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": unknown;
                };
            };
        };
    };
    delete_cluster_members_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Remove a node. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    put_cluster_members_name_cordon: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Cordon a node so that it gets no new work. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    delete_cluster_members_name_cordon: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Uncordon a node. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_cluster_nodes: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get node health. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ClusterNode"][];
                };
            };
        };
    };
    get_cluster_redundancy: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Check whether the cluster can lose another machine. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Redundancy"];
                };
            };
        };
    };
    get_cluster_status: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the cluster's status. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ClusterStatus"];
                };
            };
        };
    };
    post_cluster_transfer: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Name of the next leader; by default the voter that lags least. */
                    to?: string | null;
                };
            };
        };
        responses: {
            /** @description Transfer leadership to another node. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["NewLeader"];
                };
            };
        };
    };
    get_cluster_work: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Count waiting and running executions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ClusterWork"];
                };
            };
        };
    };
    get_config_schemas: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by pack. Prefix a name with `-` to reverse the order. */
                sort?: string[];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List configuration schemas. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ConfigSchema"][];
                };
            };
        };
    };
    get_config_schemas_pack: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                pack: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a pack's configuration schema. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ConfigSchema"];
                };
            };
        };
    };
    get_configs: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by pack. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List pack configurations. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Config"][];
                };
            };
        };
    };
    get_configs_pack: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                pack: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a pack's configuration. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Config"];
                };
            };
        };
    };
    put_configs_pack: {
        parameters: {
            query?: {
                /** @description Encrypt the secret settings, in the database and in the configuration's file. Later requests then do so too. */
                encrypt?: boolean;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                pack: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    [key: string]: unknown;
                };
            };
        };
        responses: {
            /** @description Replace a pack's configuration. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Config"];
                };
            };
        };
    };
    get_executions: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by action, elapsed, parent, rule, runner, status, timestamp, trigger, trigger_instance, trigger_type, user. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Ref of the action, or a prefix followed by `*`. */
                action?: string;
                /** @description Comma-separated statuses. */
                status?: string;
                /** @description Id of the live action. */
                liveaction?: string;
                /** @description Id of a workflow's task instance. */
                task_execution?: string;
                /** @description Id of the parent execution; `null` for executions without one. */
                parent?: string;
                /** @description Name of the rule. */
                rule?: string;
                /** @description Name of the runner type. */
                runner?: string;
                /** @description Name of the runner pool. */
                pool?: string;
                /** @description Name or address of a host on which the execution acts, in any case. */
                host?: string;
                /** @description Name of the trigger. */
                trigger?: string;
                /** @description Name of the trigger type. */
                trigger_type?: string;
                /** @description Id of the trigger instance. */
                trigger_instance?: string;
                user?: string;
                /** @description Comma-separated refs of actions to leave out, or prefixes such as `acme.*`. */
                "not.action"?: string;
                /** @description Comma-separated statuses to leave out. */
                "not.status"?: string;
                /** @description Comma-separated names of rules to leave out. */
                "not.rule"?: string;
                /** @description Comma-separated names of trigger types to leave out. */
                "not.trigger_type"?: string;
                /** @description Comma-separated users to leave out. */
                "not.user"?: string;
                /** @description Start time, or a range of them: `FROM..TO`. */
                timestamp?: string;
                /** @description Started after this time. */
                timestamp_gt?: string;
                /** @description Started before this time. */
                timestamp_lt?: string;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                /** @description With any value: oldest first. */
                sort_asc?: string;
                /** @description With any value: newest first. */
                sort_desc?: string;
                /** @description Lets a user with shares, who lacks `execution_list`, list the executions that they may view. */
                viewable?: boolean;
                /** @description Id of the execution after which the list continues. */
                after?: string;
                /** @description `row` for short rows instead of executions. */
                view?: string;
                /** @description With `view=row`: text in the parameters or the error. The header `X-Next` then has the next page's `after`. */
                contains?: string;
                /** @description With `view=row`: minimum duration. The header `X-Next` then has the next page's `after`. */
                min_seconds?: number;
                /** @description Terms such as `parameters.host:web1`, separated by spaces. */
                filter?: string[];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List executions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionEntry"][];
                };
            };
        };
    };
    post_executions: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
                /** @description `wait=N`: respond once the execution has completed, or after N seconds. */
                Prefer?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the action. */
                    action: string;
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Keys to add to the execution's context, such as `trace_context`. */
                    context?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Notifications, as in the definition of an action. */
                    notify?: {
                        [key: string]: unknown;
                    } | null;
                    callback?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Reason to start even if the action's window is closed. Requires `action_override_window`. */
                    override_window?: string | null;
                    /** @description Marks the request in the audit log. Its parameters are never templates, and can set only what a share could. */
                    via?: "mcp" | null;
                    /** @description Name of the pool that runs the action, or a template. By default that of the action or its pack. */
                    pool?: string | null;
                    /**
                     * Format: uint64
                     * @description Milliseconds before the earliest start.
                     */
                    delay?: number | null;
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                };
            };
        };
        responses: {
            /** @description Run an action. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"];
                };
            };
        };
    };
    post_executions_bulk: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @enum {string} */
                    change: "cancel" | "pause" | "resume" | "rerun";
                    /** @description Conditions as the list of executions takes them. Unknown and empty ones are rejected. */
                    match?: {
                        /** @description An id, or its first eight or more digits. */
                        id?: string | null;
                        /** @description Ref of the action, or a prefix followed by `*`. */
                        action?: string | null;
                        /** @description Comma-separated statuses. */
                        status?: string | null;
                        /** @description Id of the live action. */
                        liveaction?: string | null;
                        /** @description Id of a workflow's task instance. */
                        task_execution?: string | null;
                        /** @description Id of the parent execution; `null` for executions without one. */
                        parent?: string | null;
                        /** @description Name of the rule. */
                        rule?: string | null;
                        /** @description Name of the runner type. */
                        runner?: string | null;
                        /** @description Name of the runner pool. */
                        pool?: string | null;
                        /** @description Name or address of a host on which the execution acts, in any case. */
                        host?: string | null;
                        /** @description Name of the trigger. */
                        trigger?: string | null;
                        /** @description Name of the trigger type. */
                        trigger_type?: string | null;
                        /** @description Id of the trigger instance. */
                        trigger_instance?: string | null;
                        user?: string | null;
                        /** @description Comma-separated refs of actions to leave out, or prefixes such as `acme.*`. */
                        "not.action"?: string | null;
                        /** @description Comma-separated statuses to leave out. */
                        "not.status"?: string | null;
                        /** @description Comma-separated names of rules to leave out. */
                        "not.rule"?: string | null;
                        /** @description Comma-separated names of trigger types to leave out. */
                        "not.trigger_type"?: string | null;
                        /** @description Comma-separated users to leave out. */
                        "not.user"?: string | null;
                        /** @description Start time, or a range of them: `FROM..TO`. */
                        timestamp?: string | null;
                        /** @description Started after this time. */
                        timestamp_gt?: string | null;
                        /** @description Started before this time. */
                        timestamp_lt?: string | null;
                    } | null;
                    ids?: string[] | null;
                    /**
                     * Format: uint64
                     * @description Change nothing if more executions than this match.
                     */
                    at_most?: number | null;
                };
            };
        };
        responses: {
            /** @description Cancel, pause, resume or re-run executions in bulk. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BulkOperation"];
                };
            };
        };
    };
    post_executions_bulk_count: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @enum {string} */
                    change: "cancel" | "pause" | "resume" | "rerun";
                    /** @description Conditions as the list of executions takes them. Unknown and empty ones are rejected. */
                    match?: {
                        /** @description An id, or its first eight or more digits. */
                        id?: string | null;
                        /** @description Ref of the action, or a prefix followed by `*`. */
                        action?: string | null;
                        /** @description Comma-separated statuses. */
                        status?: string | null;
                        /** @description Id of the live action. */
                        liveaction?: string | null;
                        /** @description Id of a workflow's task instance. */
                        task_execution?: string | null;
                        /** @description Id of the parent execution; `null` for executions without one. */
                        parent?: string | null;
                        /** @description Name of the rule. */
                        rule?: string | null;
                        /** @description Name of the runner type. */
                        runner?: string | null;
                        /** @description Name of the runner pool. */
                        pool?: string | null;
                        /** @description Name or address of a host on which the execution acts, in any case. */
                        host?: string | null;
                        /** @description Name of the trigger. */
                        trigger?: string | null;
                        /** @description Name of the trigger type. */
                        trigger_type?: string | null;
                        /** @description Id of the trigger instance. */
                        trigger_instance?: string | null;
                        user?: string | null;
                        /** @description Comma-separated refs of actions to leave out, or prefixes such as `acme.*`. */
                        "not.action"?: string | null;
                        /** @description Comma-separated statuses to leave out. */
                        "not.status"?: string | null;
                        /** @description Comma-separated names of rules to leave out. */
                        "not.rule"?: string | null;
                        /** @description Comma-separated names of trigger types to leave out. */
                        "not.trigger_type"?: string | null;
                        /** @description Comma-separated users to leave out. */
                        "not.user"?: string | null;
                        /** @description Start time, or a range of them: `FROM..TO`. */
                        timestamp?: string | null;
                        /** @description Started after this time. */
                        timestamp_gt?: string | null;
                        /** @description Started before this time. */
                        timestamp_lt?: string | null;
                    } | null;
                    ids?: string[] | null;
                    /**
                     * Format: uint64
                     * @description Change nothing if more executions than this match.
                     */
                    at_most?: number | null;
                };
            };
        };
        responses: {
            /** @description Count the executions that a bulk change would affect. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BulkCount"];
                };
            };
        };
    };
    get_executions_bulk_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the progress of a bulk change. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BulkOperation"];
                };
            };
        };
    };
    delete_executions_bulk_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Stop a bulk change. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BulkOperation"];
                };
            };
        };
    };
    post_executions_preview: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the action. */
                    action: string;
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Keys to add to the execution's context, such as `trace_context`. */
                    context?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Notifications, as in the definition of an action. */
                    notify?: {
                        [key: string]: unknown;
                    } | null;
                    callback?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Reason to start even if the action's window is closed. Requires `action_override_window`. */
                    override_window?: string | null;
                    /** @description Marks the request in the audit log. Its parameters are never templates, and can set only what a share could. */
                    via?: "mcp" | null;
                    /** @description Name of the pool that runs the action, or a template. By default that of the action or its pack. */
                    pool?: string | null;
                    /**
                     * Format: uint64
                     * @description Milliseconds before the earliest start.
                     */
                    delay?: number | null;
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                };
            };
        };
        responses: {
            /** @description Check a request to run an action, and list its hosts and what it would wait for. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionPreview"];
                };
            };
        };
    };
    get_executions_views_filters: {
        parameters: {
            query?: {
                /** @description Names of the filters to return; all by default. */
                types?: string[];
                /** @description Only values that begin with this text. */
                q?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the values that executions can be filtered by. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionFilterValues"];
                };
            };
        };
    };
    get_executions_views_histogram: {
        parameters: {
            query?: {
                /** @description Count by `status`, which is the default, or by `action`. */
                by?: string;
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Ref of the action, or a prefix followed by `*`. */
                action?: string;
                /** @description Comma-separated statuses. */
                status?: string;
                /** @description Id of the live action. */
                liveaction?: string;
                /** @description Id of a workflow's task instance. */
                task_execution?: string;
                /** @description Id of the parent execution; `null` for executions without one. */
                parent?: string;
                /** @description Name of the rule. */
                rule?: string;
                /** @description Name of the runner type. */
                runner?: string;
                /** @description Name of the runner pool. */
                pool?: string;
                /** @description Name or address of a host on which the execution acts, in any case. */
                host?: string;
                /** @description Name of the trigger. */
                trigger?: string;
                /** @description Name of the trigger type. */
                trigger_type?: string;
                /** @description Id of the trigger instance. */
                trigger_instance?: string;
                user?: string;
                /** @description Comma-separated refs of actions to leave out, or prefixes such as `acme.*`. */
                "not.action"?: string;
                /** @description Comma-separated statuses to leave out. */
                "not.status"?: string;
                /** @description Comma-separated names of rules to leave out. */
                "not.rule"?: string;
                /** @description Comma-separated names of trigger types to leave out. */
                "not.trigger_type"?: string;
                /** @description Comma-separated users to leave out. */
                "not.user"?: string;
                /** @description Start time, or a range of them: `FROM..TO`. */
                timestamp?: string;
                /** @description Started after this time. */
                timestamp_gt?: string;
                /** @description Started before this time. */
                timestamp_lt?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Count executions by time and status, or with by=action by time and action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Histogram"];
                };
            };
        };
    };
    get_executions_views_waits: {
        parameters: {
            query?: {
                /** @description Up to 100 comma-separated ids. */
                id?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Explain why several executions are waiting. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": {
                        [key: string]: components["schemas"]["Wait"];
                    };
                };
            };
        };
    };
    get_executions_id: {
        parameters: {
            query?: {
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                /** @description Leave out a result that has more bytes than this, which can be at most 14 MiB. */
                max_result_size?: number;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an execution; `last` is the newest. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"];
                };
            };
        };
    };
    put_executions_id: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /**
                     * @description The new status; a request without it is rejected.
                     * @enum {string|null}
                     */
                    status?: "requested" | "scheduled" | "delayed" | "running" | "succeeded" | "failed" | "timeout" | "abandoned" | "canceling" | "canceled" | "pending" | "pausing" | "paused" | "resuming" | null;
                    result?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description With the status `canceled`, also stops a workflow's running actions, and skips its cleanup tasks. */
                    force?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Pause, resume or cancel an execution. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UpdateOutcome"];
                };
            };
        };
    };
    delete_executions_id: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Cancel an execution. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UpdateOutcome"];
                };
            };
        };
    };
    get_executions_id_attribute_attribute: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path: {
                id: string;
                attribute: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an execution's result, status or trigger instance. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": unknown;
                };
            };
        };
    };
    get_executions_id_children: {
        parameters: {
            query?: {
                /** @description Number of levels below the execution; all by default. */
                depth?: number;
                /** @description `sorted` orders the executions by start time instead of depth first. */
                result_fmt?: string;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List an execution's children. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"][];
                };
            };
        };
    };
    get_executions_id_definition: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the script or workflow that an execution ran. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionDefinition"];
                };
            };
        };
    };
    get_executions_id_failure: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the cause, the last lines and the hosts of a failure. They are empty if there is none. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["FailureSummary"];
                };
            };
        };
    };
    get_executions_id_files: {
        parameters: {
            query?: {
                /** @description Continues after the file with this ID. A response has at most 1,000 files, oldest first. */
                after?: string;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the files of an execution and its tasks. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionFile"][];
                };
            };
        };
    };
    get_executions_id_files_file: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
                file: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Download a file of an execution. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    delete_executions_id_locks: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Release the hosts on which an execution's work may still run. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_executions_id_output: {
        parameters: {
            query?: {
                /** @description `stdout`, `stderr`, `output`, or by default `all`. */
                output_type?: string;
                /** @description Merge the output of all descendants with the execution's own, by time. */
                below?: boolean;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an execution's output so far. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/plain": string;
                };
            };
        };
    };
    get_executions_id_output_lines: {
        parameters: {
            query?: {
                /** @description Number of lines from which a page takes no more chunks: 500 by default, at most 100,000. */
                limit?: number;
                /** @description The `before` of another page, for the lines that precede it. */
                before?: string;
                /** @description The `after` of another page, for the lines that follow it. */
                after?: string;
                /** @description Only lines that contain this text, in any case. */
                q?: string;
                /** @description `stdout`, `stderr`, `output`, or by default `all`. */
                output_type?: string;
                /** @description Merge the output of all descendants with the execution's own, by time. */
                below?: boolean;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get lines of an execution's output, starting from the end. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["OutputLines"];
                };
            };
        };
    };
    post_executions_id_override_window: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Why the execution can't wait. The execution and the audit log keep it. */
                    reason: string;
                };
            };
        };
        responses: {
            /** @description Start a waiting execution outside its window. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"];
                };
            };
        };
    };
    post_executions_id_re_run: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
                /** @description `wait=N`: respond once the execution has completed, or after N seconds. */
                Prefer?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Values that replace those of the original's parameters. Can't be combined with `tasks`. */
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Tasks from which a workflow continues. `a.b` is a task in the workflow that `a` ran, and `a[2]` the third item. */
                    tasks?: string[] | null;
                    /** @description Those of `tasks` whose succeeded items run again too. */
                    reset?: string[] | null;
                    /** @description Leaves out the hosts and items that have succeeded. Without `tasks`, a workflow continues from all its failures. */
                    failed_only?: boolean | null;
                    /** @description Required if the `on_failure` of a workflow with steps may have undone successes that the re-run would rely on. */
                    after_rollback?: ("restart" | "keep") | null;
                    /** @description Values that replace those of the tasks' inputs, by task. A value that depends on the item goes only to the failed one. */
                    input?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Reason to start even if the action's window is closed. Requires `action_override_window`. */
                    override_window?: string | null;
                    /** @description Name of a pool that replaces the original's. */
                    pool?: string | null;
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                    /**
                     * Format: uint64
                     * @description Milliseconds before the earliest start.
                     */
                    delay?: number | null;
                };
            };
        };
        responses: {
            /** @description Re-run an execution. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"];
                };
            };
        };
    };
    post_executions_id_re_run_preview: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Values that replace those of the original's parameters. Can't be combined with `tasks`. */
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Tasks from which a workflow continues. `a.b` is a task in the workflow that `a` ran, and `a[2]` the third item. */
                    tasks?: string[] | null;
                    /** @description Those of `tasks` whose succeeded items run again too. */
                    reset?: string[] | null;
                    /** @description Leaves out the hosts and items that have succeeded. Without `tasks`, a workflow continues from all its failures. */
                    failed_only?: boolean | null;
                    /** @description Required if the `on_failure` of a workflow with steps may have undone successes that the re-run would rely on. */
                    after_rollback?: ("restart" | "keep") | null;
                    /** @description Values that replace those of the tasks' inputs, by task. A value that depends on the item goes only to the failed one. */
                    input?: {
                        [key: string]: unknown;
                    } | null;
                    /** @description Reason to start even if the action's window is closed. Requires `action_override_window`. */
                    override_window?: string | null;
                    /** @description Name of a pool that replaces the original's. */
                    pool?: string | null;
                    /** @description The caller by default. Only administrators may name another user. */
                    user?: string | null;
                    /**
                     * Format: uint64
                     * @description Milliseconds before the earliest start.
                     */
                    delay?: number | null;
                };
            };
        };
        responses: {
            /** @description List what a re-run would start, and on which hosts. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RerunPreview"];
                };
            };
        };
    };
    get_executions_id_result: {
        parameters: {
            query?: {
                /** @description Make browsers save the result as a file. */
                download?: boolean;
                /** @description Compress it with gzip. */
                compress?: boolean;
                /** @description Indent the JSON. */
                pretty_format?: boolean;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an execution's result. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    get_executions_id_table: {
        parameters: {
            query?: {
                /** @description Number of rows: 100 by default, at most 1,000. */
                limit?: number;
                /** @description Number of rows to skip. */
                offset?: number;
                /** @description The state of a row as a whole. Rows are sorted in this order. */
                state?: "running" | "failed" | "unknown" | "waiting" | "incomplete" | "rolled_back" | "succeeded" | "skipped" | "not_started";
                /** @description Only rows whose name contains this text, in any case. */
                q?: string;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the state of each host or other item of an execution, by step. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExecutionTable"];
                };
            };
        };
    };
    get_executions_id_test: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Export a workflow's execution as a test. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExportedTest"];
                };
            };
        };
    };
    get_executions_id_wait: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Explain why an execution is waiting. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Wait"];
                };
            };
        };
    };
    get_executions_id_workflow: {
        parameters: {
            query?: {
                /** @description `row` adds the rows of each task's executions. */
                view?: string;
                /** @description With `view=row`, the number of levels of child workflows to include; at most 20. */
                depth?: number;
                /**
                 * @description With `view=row`, leaves out the completed tasks that haven't changed since this time: the `as_of` of an earlier
                 *     response.
                 */
                changed_since?: string;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a workflow's graph and task timeline. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WorkflowView"];
                };
            };
        };
    };
    post_expressions_evaluate: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Id of an Orquesta workflow's execution. */
                    execution: string;
                    /** @description Name of the task whose data the expressions read. By default they read those of the whole workflow. */
                    task?: string | null;
                    /** @description At most 100. */
                    expressions: string[];
                };
            };
        };
        responses: {
            /** @description Evaluate expressions in the context of a past workflow execution. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Evaluation"][];
                };
            };
        };
    };
    post_files: {
        parameters: {
            query?: {
                /** @description Name of the file. Required. */
                name?: string;
                /** @description Reference of the action that the file is for. Required. */
                action?: string;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "*/*": unknown;
            };
        };
        responses: {
            /** @description Upload a file for a parameter of an action. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["FileRef"];
                };
            };
        };
    };
    get_host_choices: {
        parameters: {
            query?: {
                /** @description Ref of an action, which needn't exist. If it is a team's and the caller may run it, the team's hosts are listed. */
                action?: string;
                /** @description Words that must all occur in the selector, in any case. */
                q?: string;
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the groups and hosts that the caller's runs may use. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HostChoice"][];
                };
            };
        };
    };
    get_hosts: {
        parameters: {
            query?: {
                /** @description Only the hosts of this group. */
                group?: string;
                /** @description Words that must all occur in the host's selectors, login or state, in any case. */
                q?: string;
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the hosts that the caller may view. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ListedHost"][];
                };
            };
        };
    };
    get_hosts_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a host, and those who may use it. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["HostDetails"];
                };
            };
        };
    };
    put_hosts_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description DNS name, IP address, or alias in the ssh configuration. The host's name by default. */
                    address?: string | null;
                    /** Format: uint16 */
                    port?: number | null;
                    user?: string | null;
                    groups?: string[];
                    /** @description Name of a stored SSH key. Without one, the credentials of the node or the action apply. */
                    key?: string | null;
                };
            };
        };
        responses: {
            /** @description Add a host, or replace its settings. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Host"];
                };
            };
        };
    };
    delete_hosts_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a host. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    delete_hosts_name_lock: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Release a host on which ended work may still run. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    put_hosts_name_maintenance: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    reason: string;
                    /** @description Such as `2h`. Without it, the maintenance lasts until somebody ends it. */
                    duration?: string | null;
                };
            };
        };
        responses: {
            /** @description Put a host into maintenance. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Host"];
                };
            };
        };
    };
    delete_hosts_name_maintenance: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description End the maintenance of a host. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Host"];
                };
            };
        };
    };
    post_hosts_name_test: {
        parameters: {
            query?: {
                /** @description The pool from which to connect. */
                pool?: string;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Test the login to a host. Needs host_use or host_maintain. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["LoginTest"];
                };
            };
        };
    };
    post_hosts_name_trust: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description As `ssh-keygen -l` prints it: `SHA256:…`. It replaces the host's trusted keys. */
                    fingerprint: string;
                };
            };
        };
        responses: {
            /** @description Replace the trusted key of a host. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Host"];
                };
            };
        };
    };
    get_inquiries: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description `row` adds who asks, for which workflow, and whether the caller may respond. */
                view?: string;
                /** @description `pending` (the default), or `completed` for past inquiries, the newest first. */
                state?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List pending or completed inquiries. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InquiryEntry"][];
                };
            };
        };
    };
    get_inquiries_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get an inquiry. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Inquiry"];
                };
            };
        };
    };
    put_inquiries_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Id of the inquiry. In a request, the id in the path takes precedence. */
                    id: string;
                    /** @description Has to fit the inquiry's schema. */
                    response: {
                        [key: string]: unknown;
                    };
                };
            };
        };
        responses: {
            /** @description Respond to an inquiry. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["InquiryResponse"];
                };
            };
        };
    };
    post_inquiries_id_approve: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Reason for the decision. */
                    comment?: string | null;
                };
            };
        };
        responses: {
            /** @description Approve a pending approval. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Approval"];
                };
            };
        };
    };
    post_inquiries_id_reject: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Reason for the decision. */
                    comment?: string | null;
                };
            };
        };
        responses: {
            /** @description Reject a pending approval. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Approval"];
                };
            };
        };
    };
    get_keys: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description `st2kv.system`, which is the default, or `st2kv.user`; `st2kv.` is optional. Lists also accept `all`. */
                scope?: string;
                /** @description Owner of the keys in the user scope; by default the caller. */
                user?: string;
                /** @description Show secrets in plaintext. In the system scope, only administrators may. */
                decrypt?: boolean;
                /** @description Only keys whose names begin with this text. */
                prefix?: string;
                name?: string;
                /** @description Up to 100 comma-separated ids. */
                id?: string;
                /** @description `-name` reverses the order. */
                sort?: string[];
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List datastore keys. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["KeyValuePair"][];
                };
            };
        };
    };
    get_keys_name: {
        parameters: {
            query?: {
                /** @description `st2kv.system`, which is the default, or `st2kv.user`; `st2kv.` is optional. Lists also accept `all`. */
                scope?: string;
                /** @description Owner of the keys in the user scope; by default the caller. */
                user?: string;
                /** @description Show secrets in plaintext. */
                decrypt?: boolean;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a key. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["KeyValuePair"];
                };
            };
        };
    };
    put_keys_name: {
        parameters: {
            query?: {
                /** @description `st2kv.system`, which is the default, or `st2kv.user`; `st2kv.` is optional. Lists also accept `all`. */
                scope?: string;
                /** @description Owner of the keys in the user scope; by default the caller. */
                user?: string;
            };
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ignored: the path names the key. */
                    name: string;
                    value: string;
                    description?: string | null;
                    /** @description Encrypt the value. */
                    secret?: boolean | null;
                    /** @description `value` is already encrypted. Only for administrators. */
                    encrypted?: boolean | null;
                    /**
                     * Format: uint64
                     * @description Seconds until the key expires; 0 for never.
                     */
                    ttl?: number | null;
                    /** @description Overrides the query parameter. */
                    scope?: string | null;
                    /** @description Overrides the query parameter. */
                    user?: string | null;
                    /** @description Ignored. */
                    id?: string | null;
                    /** @description Ignored. */
                    uid?: string | null;
                    /** @description Ignored. */
                    expire_timestamp?: string | null;
                };
            };
        };
        responses: {
            /** @description Set a key. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["KeyValuePair"];
                };
            };
        };
    };
    delete_keys_name: {
        parameters: {
            query?: {
                /** @description `st2kv.system`, which is the default, or `st2kv.user`; `st2kv.` is optional. Lists also accept `all`. */
                scope?: string;
                /** @description Owner of the keys in the user scope; by default the caller. */
                user?: string;
            };
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a key. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_openapi_json: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get this OpenAPI document. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": {
                        [key: string]: unknown;
                    };
                };
            };
        };
    };
    get_outbox: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the messages that have failed or are overdue. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UnsentMessage"][];
                };
            };
        };
    };
    delete_outbox_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Stop sending and reporting a message. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_outbox_id_retry: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Send an undelivered message again. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_packs: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by name, ref. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                name?: string;
                ref?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List packs. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Pack"][];
                };
            };
        };
    };
    post_packs: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Lower-case letters, digits and underscores. */
                    ref: string;
                    description?: string | null;
                    /**
                     * Format: uint8
                     * @description The pack's edition; 1 by default.
                     */
                    edition?: number | null;
                    /** @description Limits the tokens of the pack's code to its own datastore keys. By default, they have all rights of their user. */
                    least_permissions?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Create an empty pack. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Pack"];
                };
            };
        };
    };
    get_packs_index: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the contents of the pack indexes. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackIndex"];
                };
            };
        };
    };
    get_packs_index_health: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Check the health of the pack indexes. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackIndexHealth"];
                };
            };
        };
    };
    post_packs_index_search: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Text that the packs should mention. */
                    query?: string | null;
                    /** @description Name of one pack. */
                    pack?: string | null;
                };
            };
        };
        responses: {
            /** @description Search the pack indexes. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackSearchResult"];
                };
            };
        };
    };
    post_packs_install: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Names in the index or addresses, each optionally followed by `=version`. */
                    packs: string[];
                    /** @description Accept packs that declare themselves incompatible, and skip files that can't be registered. */
                    force?: boolean | null;
                    /** @description Don't install the packs that these depend on. */
                    skip_dependencies?: boolean | null;
                    /** @description Keep the resources whose files are gone. */
                    keep_removed?: boolean | null;
                    /** @description Leave resources disabled that users have disabled, unless their files' values have changed. */
                    keep_disabled?: boolean | null;
                    /** @description Interpreter of the pack: an absolute path, or a name in each node's `PATH`. */
                    python?: string | null;
                    /** @description Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added. */
                    override_requirements?: string[];
                    /** @description Names of packages to drop from the pack's requirements. */
                    exclude_requirements?: string[];
                    /** @description First drop the stored interpreter, overrides and exclusions. */
                    reset_python?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Install packs. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackExecution"];
                };
            };
        };
    };
    post_packs_plan: {
        parameters: {
            query?: {
                /** @description Include the texts of the files that differ. */
                diff?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Names in the index or addresses, each optionally followed by `=version`. */
                    packs: string[];
                    /** @description Accept packs that declare themselves incompatible, and skip files that can't be registered. */
                    force?: boolean | null;
                    /** @description Don't install the packs that these depend on. */
                    skip_dependencies?: boolean | null;
                    /** @description Keep the resources whose files are gone. */
                    keep_removed?: boolean | null;
                    /** @description Leave resources disabled that users have disabled, unless their files' values have changed. */
                    keep_disabled?: boolean | null;
                    /** @description Interpreter of the pack: an absolute path, or a name in each node's `PATH`. */
                    python?: string | null;
                    /** @description Requirements such as `lxml>=5`. Each replaces the pack's own for that package, or is added. */
                    override_requirements?: string[];
                    /** @description Names of packages to drop from the pack's requirements. */
                    exclude_requirements?: string[];
                    /** @description First drop the stored interpreter, overrides and exclusions. */
                    reset_python?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Show what installing packs would change. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackPlan"][];
                };
            };
        };
    };
    post_packs_register: {
        parameters: {
            query?: {
                /** @description Add `changes` and `warnings` to the response. */
                changes?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Kinds of resources; all by default. */
                    types?: ("all" | "runner" | "action" | "actions" | "trigger" | "triggers" | "sensor" | "sensors" | "rule" | "rules" | "rule_type" | "rule_types" | "alias" | "aliases" | "policy_type" | "policy_types" | "policy" | "policies" | "config" | "configs" | "webhook" | "webhooks" | "route" | "routes")[] | null;
                    /** @description Names of packs; all by default. */
                    packs?: string[] | null;
                    /** @description Fail at the first invalid file instead of skipping it; `true` by default. */
                    fail_on_failure?: boolean | null;
                    /** @description Keep the resources whose files are gone. */
                    keep_removed?: boolean | null;
                    /** @description Leave resources disabled that users have disabled, unless their files' values have changed. */
                    keep_disabled?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Register pack content. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RegisteredPacks"];
                };
            };
        };
    };
    post_packs_register_plan: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Kinds of resources; all by default. */
                    types?: ("all" | "runner" | "action" | "actions" | "trigger" | "triggers" | "sensor" | "sensors" | "rule" | "rules" | "rule_type" | "rule_types" | "alias" | "aliases" | "policy_type" | "policy_types" | "policy" | "policies" | "config" | "configs" | "webhook" | "webhooks" | "route" | "routes")[] | null;
                    /** @description Names of packs; all by default. */
                    packs?: string[] | null;
                    /** @description Fail at the first invalid file instead of skipping it; `true` by default. */
                    fail_on_failure?: boolean | null;
                    /** @description Keep the resources whose files are gone. */
                    keep_removed?: boolean | null;
                    /** @description Leave resources disabled that users have disabled, unless their files' values have changed. */
                    keep_disabled?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Show what a registration would change. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RegisteredPacks"];
                };
            };
        };
    };
    post_packs_uninstall: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Refs of the packs. */
                    packs: string[];
                };
            };
        };
        responses: {
            /** @description Uninstall packs. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackExecution"];
                };
            };
        };
    };
    post_packs_uploads: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    files: {
                        /** @description Relative to the pack. */
                        path: string;
                        /** @description In Base64. */
                        content?: string | null;
                        target?: string | null;
                    }[];
                    /** @description The commit that the files come from, for the pack's history. */
                    commit?: string | null;
                };
            };
        };
        responses: {
            /** @description Upload a pack's files for an installation. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UploadedPack"];
                };
            };
        };
    };
    get_packs_views_file_ref_path: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
                path: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a file of a pack. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    get_packs_views_files_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a pack's files. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackFile"][];
                };
            };
        };
    };
    get_packs_views_setup: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the icons and missing configuration of packs. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackSetup"][];
                };
            };
        };
    };
    get_packs_views_states: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Check whether all nodes have the installed packs. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackStates"];
                };
            };
        };
    };
    get_packs_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a pack. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Pack"];
                };
            };
        };
    };
    get_packs_ref_dependents: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the resources that depend on a pack. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackDependents"];
                };
            };
        };
    };
    get_packs_ref_drift: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the files that were edited since a pack was installed. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ChangedFile"][];
                };
            };
        };
    };
    get_packs_ref_export: {
        parameters: {
            query?: {
                /** @description Id of a revision; the current one by default. */
                revision?: string;
            };
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get all files of a pack or of one of its revisions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ExportedPack"];
                };
            };
        };
    };
    put_packs_ref_files: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description The new text of each changed file by path, or null for one to delete. */
                    files?: {
                        [key: string]: string | null;
                    } | null;
                    /** @description Id of a former revision, whose files first replace all others. */
                    revision?: string | null;
                    /** @description Keep the resources whose files are gone. */
                    keep_removed?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Change a pack's files, or restore a previous revision. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UpdatedPack"];
                };
            };
        };
    };
    get_packs_ref_nodes: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the nodes on which a pack is active. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackNodes"];
                };
            };
        };
    };
    get_packs_ref_revisions: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List a pack's stored revisions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackRevision"][];
                };
            };
        };
    };
    get_packs_ref_revisions_id_diff: {
        parameters: {
            query?: {
                /** @description Id of the revision to compare with; the current one by default. */
                to?: string;
            };
            header?: never;
            path: {
                ref: string;
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the files that differ between a revision and the current one. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["FileDifference"][];
                };
            };
        };
    };
    get_packs_ref_tree: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the names and sizes of a pack's files. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PackTree"];
                };
            };
        };
    };
    get_policies: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                name?: string;
                pack?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List policies. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"][];
                };
            };
        };
    };
    post_policies: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    resource_ref: string;
                    policy_type: string;
                    parameters?: Record<string, unknown> | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create a policy. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"];
                };
            };
        };
    };
    get_policies_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a policy. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"];
                };
            };
        };
    };
    put_policies_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    /** @default true */
                    enabled?: boolean | null;
                    resource_ref: string;
                    policy_type: string;
                    parameters?: Record<string, unknown> | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace a policy. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Policy"];
                };
            };
        };
    };
    delete_policies_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a policy. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_policies_ref_permits: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the executions that hold or wait for a policy's permits. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PolicyPermits"];
                };
            };
        };
    };
    get_policytypes: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by name, resource_type. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Only types with one of these names. */
                name?: string[];
                resource_type?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List policy types. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PolicyType"][];
                };
            };
        };
    };
    get_policytypes_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a policy type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PolicyType"];
                };
            };
        };
    };
    get_pools: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List pools. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Pool"][];
                };
            };
        };
    };
    get_pools_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a pool. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Pool"];
                };
            };
        };
    };
    get_purge: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Show the progress of deletions of old history. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PurgeProgress"];
                };
            };
        };
    };
    post_purge: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @enum {string} */
                    kind: "executions" | "trigger-instances" | "rule-enforcements" | "tokens";
                    before: string;
                    /**
                     * @description Only count the records.
                     * @default false
                     */
                    dry_run?: boolean;
                } | {
                    collection: string;
                    id: string;
                    /**
                     * @description Only check that the document exists and can't be read.
                     * @default false
                     */
                    dry_run?: boolean;
                };
            };
        };
        responses: {
            /** @description Delete old history. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PurgeOutcome"];
                };
            };
        };
    };
    get_rbac_definitions: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Export role definitions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RbacDefinitions"];
                };
            };
        };
    };
    put_rbac_definitions: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @default [] */
                    roles?: {
                        name: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        /** @default [] */
                        permission_grants?: {
                            /** @description `pack:acme`, `action:acme:deploy`, …; absent for global permissions. */
                            resource_uid?: string | null;
                            permission_types: string[];
                        }[];
                    }[];
                    /** @default [] */
                    assignments?: {
                        username: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        roles: string[];
                        /**
                         * @description `assignments/<file>.yaml`: the source of the assignments.
                         * @default
                         */
                        file_path?: string;
                    }[];
                    /** @default [] */
                    mappings?: {
                        group: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        roles: string[];
                        /**
                         * @description `mappings/<file>.yaml`: the source of the assignments.
                         * @default
                         */
                        file_path?: string;
                    }[];
                    /** @default [] */
                    users?: {
                        username: string;
                        description?: string | null;
                        /**
                         * @description The user is a program that may request tokens for other users.
                         * @default false
                         */
                        is_service?: boolean;
                        /**
                         * @description Names on other services, such as `slack: bobby`.
                         * @default {}
                         */
                        nicknames?: {
                            [key: string]: string;
                        };
                    }[];
                    /** @description If absent, the teams stay as they are. */
                    teams?: {
                        name: string;
                        description?: string | null;
                        /**
                         * @description Refs of the team's packs, which needn't be installed yet.
                         * @default []
                         */
                        packs?: string[];
                        /**
                         * @description Datastore keys of the system scope, such as `db.*`.
                         * @default []
                         */
                        keys?: string[];
                        /**
                         * @description URLs of webhooks, such as `db/*`.
                         * @default []
                         */
                        webhooks?: string[];
                        /**
                         * @description Pools that the team may use.
                         * @default []
                         */
                        pools?: string[];
                        /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
                        hosts?: string[];
                        /**
                         * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
                         * @default []
                         */
                        uses?: string[];
                        /**
                         * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
                         * @default {}
                         */
                        offers?: {
                            [key: string]: string[];
                        };
                        /** @description Operating-system user that runs the team's code. */
                        os_user?: string | null;
                        /**
                         * @description Members who deploy, configure and edit.
                         * @default []
                         */
                        maintainers?: string[];
                        /**
                         * @description Members who run, approve, mute and cancel.
                         * @default []
                         */
                        operators?: string[];
                        /**
                         * @description Members who only read.
                         * @default []
                         */
                        viewers?: string[];
                    }[] | null;
                };
            };
        };
        responses: {
            /** @description Replace role definitions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RbacChanges"];
                };
            };
        };
    };
    post_rbac_definitions_check: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @default [] */
                    roles?: {
                        name: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        /** @default [] */
                        permission_grants?: {
                            /** @description `pack:acme`, `action:acme:deploy`, …; absent for global permissions. */
                            resource_uid?: string | null;
                            permission_types: string[];
                        }[];
                    }[];
                    /** @default [] */
                    assignments?: {
                        username: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        roles: string[];
                        /**
                         * @description `assignments/<file>.yaml`: the source of the assignments.
                         * @default
                         */
                        file_path?: string;
                    }[];
                    /** @default [] */
                    mappings?: {
                        group: string;
                        description?: string | null;
                        /** @default true */
                        enabled?: boolean;
                        roles: string[];
                        /**
                         * @description `mappings/<file>.yaml`: the source of the assignments.
                         * @default
                         */
                        file_path?: string;
                    }[];
                    /** @default [] */
                    users?: {
                        username: string;
                        description?: string | null;
                        /**
                         * @description The user is a program that may request tokens for other users.
                         * @default false
                         */
                        is_service?: boolean;
                        /**
                         * @description Names on other services, such as `slack: bobby`.
                         * @default {}
                         */
                        nicknames?: {
                            [key: string]: string;
                        };
                    }[];
                    /** @description If absent, the teams stay as they are. */
                    teams?: {
                        name: string;
                        description?: string | null;
                        /**
                         * @description Refs of the team's packs, which needn't be installed yet.
                         * @default []
                         */
                        packs?: string[];
                        /**
                         * @description Datastore keys of the system scope, such as `db.*`.
                         * @default []
                         */
                        keys?: string[];
                        /**
                         * @description URLs of webhooks, such as `db/*`.
                         * @default []
                         */
                        webhooks?: string[];
                        /**
                         * @description Pools that the team may use.
                         * @default []
                         */
                        pools?: string[];
                        /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
                        hosts?: string[];
                        /**
                         * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
                         * @default []
                         */
                        uses?: string[];
                        /**
                         * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
                         * @default {}
                         */
                        offers?: {
                            [key: string]: string[];
                        };
                        /** @description Operating-system user that runs the team's code. */
                        os_user?: string | null;
                        /**
                         * @description Members who deploy, configure and edit.
                         * @default []
                         */
                        maintainers?: string[];
                        /**
                         * @description Members who run, approve, mute and cancel.
                         * @default []
                         */
                        operators?: string[];
                        /**
                         * @description Members who only read.
                         * @default []
                         */
                        viewers?: string[];
                    }[] | null;
                };
            };
        };
        responses: {
            /** @description Preview the changes that role definitions would make. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RbacPreview"];
                };
            };
        };
    };
    get_rbac_permission_types: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List permission types. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PermissionTypesByResource"];
                };
            };
        };
    };
    get_rbac_permission_types_type: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                type: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the permission types of a resource type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PermissionTypes"];
                };
            };
        };
    };
    get_rbac_role_assignments: {
        parameters: {
            query?: {
                user?: string;
                role?: string;
                source?: string;
                /** @description Only assignments that come from groups, or only the others. */
                remote?: boolean;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List role assignments. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoleAssignment"][];
                };
            };
        };
    };
    post_rbac_role_assignments: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    user: string;
                    role: string;
                };
            };
        };
        responses: {
            /** @description Assign a role to a user. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoleAssignment"];
                };
            };
        };
    };
    get_rbac_role_assignments_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a role assignment. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RoleAssignment"];
                };
            };
        };
    };
    delete_rbac_role_assignments_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Remove a direct role assignment. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_rbac_roles: {
        parameters: {
            query?: {
                /** @description Only built-in roles, or only the others. */
                system?: boolean;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List roles. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Role"][];
                };
            };
        };
    };
    get_rbac_roles_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a role. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Role"];
                };
            };
        };
    };
    get_rbac_shares_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List who may run an action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionShares"];
                };
            };
        };
    };
    post_rbac_shares_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    user: string;
                };
            };
        };
        responses: {
            /** @description Let a user run an action and see its results. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ActionShares"];
                };
            };
        };
    };
    delete_rbac_shares_ref_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Stop sharing an action with a user. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_rbac_switch: {
        parameters: {
            query?: {
                /** @description The user who would stay an administrator; by default the caller. */
                administrator?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the state of RBAC, or preview turning it on. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RbacStatus"];
                };
            };
        };
    };
    put_rbac_switch: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Must be `true`. Only the configuration can turn RBAC off. */
                    enabled: boolean;
                    /** @description The user who stays an administrator; by default the caller. */
                    administrator?: string | null;
                    /** @description Let nodes that have no other user run actions and sensors as their own, who can read the node's secrets. */
                    allow_node_user?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Turn RBAC on for all nodes. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RbacStatus"];
                };
            };
        };
    };
    get_routes: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                pack?: string;
                /** @description The ref of an action. Each route then has `coverage`. */
                coverage_of?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the routes for notifications. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Route"][];
                };
            };
        };
    };
    get_routes_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a route. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Route"];
                };
            };
        };
    };
    post_routes_ref_test: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Send a sample message through a route. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RouteTest"];
                };
            };
        };
    };
    get_ruleenforcements: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by rule_ref, rule_id, execution, trigger_instance, enforced_at, enforced_at_gt, enforced_at_lt. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Id of the execution. */
                execution?: string;
                rule_ref?: string;
                rule_id?: string;
                /** @description Id of the trigger instance. */
                trigger_instance?: string;
                /** @description `succeeded`, `failed`, `suppressed` or `deferred`. */
                status?: string;
                /** @description Only those after this time. */
                enforced_at_gt?: string;
                /** @description Only those before this time. */
                enforced_at_lt?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List rule enforcements. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleEnforcement"][];
                };
            };
        };
    };
    get_ruleenforcements_views: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by rule_ref, rule_id, execution, trigger_instance, enforced_at, enforced_at_gt, enforced_at_lt. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Id of the execution. */
                execution?: string;
                rule_ref?: string;
                rule_id?: string;
                /** @description Id of the trigger instance. */
                trigger_instance?: string;
                /** @description `succeeded`, `failed`, `suppressed` or `deferred`. */
                status?: string;
                /** @description Only those after this time. */
                enforced_at_gt?: string;
                /** @description Only those before this time. */
                enforced_at_lt?: string;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List rule enforcements with their executions and trigger instances. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleEnforcementView"][];
                };
            };
        };
    };
    get_ruleenforcements_views_id: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a rule enforcement with its execution and trigger instance. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleEnforcementView"];
                };
            };
        };
    };
    get_ruleenforcements_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a rule enforcement. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleEnforcement"];
                };
            };
        };
    };
    get_rulemutes: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the mutes of rules that are in effect. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleMute"][];
                };
            };
        };
    };
    post_rulemutes: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref or id of a rule. */
                    rule?: string | null;
                    pack?: string | null;
                    all?: boolean | null;
                    /** @description Limits the mute to events with this key. */
                    key?: string | null;
                    /** @description Length of the mute, such as `2h`. */
                    duration: string;
                    reason: string;
                };
            };
        };
        responses: {
            /** @description Mute a rule, the rules of a pack, or all rules for some time. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleMute"];
                };
            };
        };
    };
    delete_rulemutes_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description End a mute. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_rules: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                name?: string;
                pack?: string;
                /** @description Ref of the rule's action. */
                action?: string;
                /** @description Ref of the rule's trigger. */
                trigger?: string;
                /** @description `true` or `false`. */
                enabled?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List rules. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"][];
                };
            };
        };
    };
    post_rules: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    permissions?: string[] | null;
                    /** @default false */
                    enabled?: boolean | null;
                    type?: {
                        ref: string;
                        parameters?: Record<string, unknown> | null;
                    } | null;
                    trigger: {
                        type: string;
                        parameters?: Record<string, unknown> | null;
                        description?: string | null;
                    };
                    criteria?: Record<string, unknown> | null;
                    for_each?: string | null;
                    key?: string | null;
                    /** @enum {string|null} */
                    while_running?: "run" | "skip" | "queue" | "replace" | null;
                    cancel_when?: Record<string, unknown> | null;
                    throttle?: {
                        once_within?: string | null;
                        once_after?: string | null;
                        max_wait?: string | null;
                        threshold?: number | null;
                        within?: string | null;
                        missing_for?: string | null;
                    } | null;
                    expect?: {
                        success_within?: string | null;
                    } | null;
                    max_rate?: {
                        executions?: number | null;
                        within?: string | null;
                    } | null;
                    action: {
                        ref: string;
                        pool?: string | null;
                        description?: string | null;
                        parameters?: Record<string, unknown> | null;
                    };
                    context?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create a rule. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"];
                };
            };
        };
    };
    post_rules_try: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description A rule that doesn't have to be saved. */
                    rule?: {
                        name: string;
                        pack?: string | null;
                        description?: string | null;
                        permissions?: string[] | null;
                        /** @default false */
                        enabled?: boolean | null;
                        type?: {
                            ref: string;
                            parameters?: Record<string, unknown> | null;
                        } | null;
                        trigger: {
                            type: string;
                            parameters?: Record<string, unknown> | null;
                            description?: string | null;
                        };
                        criteria?: Record<string, unknown> | null;
                        for_each?: string | null;
                        key?: string | null;
                        /** @enum {string|null} */
                        while_running?: "run" | "skip" | "queue" | "replace" | null;
                        cancel_when?: Record<string, unknown> | null;
                        throttle?: {
                            once_within?: string | null;
                            once_after?: string | null;
                            max_wait?: string | null;
                            threshold?: number | null;
                            within?: string | null;
                            missing_for?: string | null;
                        } | null;
                        expect?: {
                            success_within?: string | null;
                        } | null;
                        max_rate?: {
                            executions?: number | null;
                            within?: string | null;
                        } | null;
                        action: {
                            ref: string;
                            pool?: string | null;
                            description?: string | null;
                            parameters?: Record<string, unknown> | null;
                        };
                        context?: Record<string, unknown> | null;
                        tags?: {
                            name: string;
                            value: string;
                        }[] | null;
                        id?: string | null;
                        uid?: string | null;
                        ref?: string | null;
                        metadata_file?: string | null;
                    } | null;
                    /** @description Ref or id of a saved rule. */
                    ref?: string | null;
                    /** @description Id of the trigger instance to try. By default, the latest ones of the rule's trigger are tried. */
                    trigger_instance?: string | null;
                    /**
                     * Format: uint64
                     * @description Number of trigger instances to try: 50 by default, and at most 1000.
                     */
                    limit?: number | null;
                    /**
                     * @description Time for which each execution is assumed to run, such as `5m`. By default, it is that of the rule's actual execution
                     *     for the event, or else one minute.
                     */
                    execution_duration?: string | null;
                };
            };
        };
        responses: {
            /** @description Test a rule against recent events, or all rules against one event, without running anything. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleTrials"];
                };
            };
        };
    };
    get_rules_views: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                name?: string;
                pack?: string;
                /** @description Ref of the rule's action. */
                action?: string;
                /** @description Ref of the rule's trigger. */
                trigger?: string;
                /** @description `true` or `false`. */
                enabled?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List rules with descriptions of their triggers and actions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"][];
                };
            };
        };
    };
    get_rules_views_activity: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Count how often rules fired and failed in the last seven days. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RulesActivity"];
                };
            };
        };
    };
    get_rules_views_ref: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a rule with descriptions of its trigger and action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"];
                };
            };
        };
    };
    get_rules_ref: {
        parameters: {
            query?: {
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a rule by ref or id. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"];
                };
            };
        };
    };
    put_rules_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                /** @description Here: id. */
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    permissions?: string[] | null;
                    /** @default false */
                    enabled?: boolean | null;
                    type?: {
                        ref: string;
                        parameters?: Record<string, unknown> | null;
                    } | null;
                    trigger: {
                        type: string;
                        parameters?: Record<string, unknown> | null;
                        description?: string | null;
                    };
                    criteria?: Record<string, unknown> | null;
                    for_each?: string | null;
                    key?: string | null;
                    /** @enum {string|null} */
                    while_running?: "run" | "skip" | "queue" | "replace" | null;
                    cancel_when?: Record<string, unknown> | null;
                    throttle?: {
                        once_within?: string | null;
                        once_after?: string | null;
                        max_wait?: string | null;
                        threshold?: number | null;
                        within?: string | null;
                        missing_for?: string | null;
                    } | null;
                    expect?: {
                        success_within?: string | null;
                    } | null;
                    max_rate?: {
                        executions?: number | null;
                        within?: string | null;
                    } | null;
                    action: {
                        ref: string;
                        pool?: string | null;
                        description?: string | null;
                        parameters?: Record<string, unknown> | null;
                    };
                    context?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace a rule, by id or ref. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Rule"];
                };
            };
        };
    };
    delete_rules_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a rule. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_rules_ref_resume: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Resume a suspended rule. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_rulesuspensions: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the rules that are suspended for exceeding their rate. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleSuspension"][];
                };
            };
        };
    };
    get_ruletypes: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List rule types. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleType"][];
                };
            };
        };
    };
    get_ruletypes_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a rule type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RuleType"];
                };
            };
        };
    };
    get_runnertypes: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by name. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Comma-separated names. */
                name?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List runner types. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RunnerType"][];
                };
            };
        };
    };
    get_runnertypes_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a runner type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RunnerType"];
                };
            };
        };
    };
    put_runnertypes_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description Unchanged by default. */
                    enabled?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Enable or disable a runner type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RunnerType"];
                };
            };
        };
    };
    get_schedules: {
        parameters: {
            query?: {
                /** @description Pack of the rule. */
                pack?: string;
                /** @description Ref of the rule's action. */
                action?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List scheduled jobs, failing and late ones first. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Schedule"][];
                };
            };
        };
    };
    post_schedules_ref_run: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Run a scheduled job now. Also requires the permission to run its action. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ScheduleStart"];
                };
            };
        };
    };
    get_schemas: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the kinds of files that have a JSON Schema. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": string[];
                };
            };
        };
    };
    get_schemas_kind: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                kind: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the JSON Schema of a kind of file. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": {
                        [key: string]: unknown;
                    };
                };
            };
        };
    };
    get_secrets_references: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Check the references to external secrets. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SecretReferenceChecks"];
                };
            };
        };
    };
    post_secrets_rotate: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @default false */
                    done?: boolean;
                    /**
                     * Format: uint64
                     * @description Number of documents that were encrypted again.
                     * @default 0
                     */
                    changed?: number;
                    /**
                     * @description Nodes that have to take over the key file before the rotation goes on.
                     * @default []
                     */
                    waits_for?: string[];
                    /** @default false */
                    has_begun?: boolean;
                    /**
                     * @description A walk over all secrets.
                     * @default null
                     */
                    walk?: {
                        /** @description Fingerprint of the key file with which the walk began. With another one, it has to begin again. */
                        keys: string;
                        /** @description Place from which a walk over all secrets goes on. */
                        at: {
                            /**
                             * @description A kind of documents that contain secrets.
                             * @enum {string}
                             */
                            kind: "tokens" | "keys" | "users" | "executions";
                            /** @description The last document that was read. */
                            after?: string | null;
                        };
                        /**
                         * Format: uint64
                         * @description Number of documents that this walk has encrypted again.
                         */
                        changed: number;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Run the next step of the datastore key rotation. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["KeyRotation"];
                };
            };
        };
    };
    get_sensor_states: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the states of all sensors. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorReport"][];
                };
            };
        };
    };
    get_sensortypes: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description `true` or `false`. */
                enabled?: string;
                name?: string;
                pack?: string;
                /** @description Only sensors that have the trigger type with this ref. */
                trigger?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List sensors. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorType"][];
                };
            };
        };
    };
    get_sensortypes_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a sensor. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorType"];
                };
            };
        };
    };
    put_sensortypes_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description `false` by default. */
                    enabled?: boolean | null;
                };
            };
        };
        responses: {
            /** @description Enable or disable a sensor. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorType"];
                };
            };
        };
    };
    get_sensortypes_ref_output: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a sensor's recent output. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorOutput"];
                };
            };
        };
    };
    post_sensortypes_ref_restart: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Restart a sensor. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorType"];
                };
            };
        };
    };
    get_sensortypes_ref_state: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a sensor's state, node and last error. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SensorStatus"];
                };
            };
        };
    };
    get_service_registry_groups: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List services. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ServiceGroups"];
                };
            };
        };
    };
    get_service_registry_groups_id_members: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the members of a service. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ServiceMembers"];
                };
            };
        };
    };
    get_ssh_keys: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the public halves of the stored SSH keys. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SshKey"][];
                };
            };
        };
    };
    post_ssh_keys: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                };
            };
        };
        responses: {
            /** @description Generate an SSH key. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SshKey"];
                };
            };
        };
    };
    get_ssh_keys_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the public half of an SSH key. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SshKey"];
                };
            };
        };
    };
    delete_ssh_keys_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete an SSH key that no host uses. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_teams: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List teams: all, or those of a member. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Team"][];
                };
            };
        };
    };
    get_teams_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a team. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Team"];
                };
            };
        };
    };
    put_teams_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    description?: string | null;
                    /**
                     * @description Refs of the team's packs, which needn't be installed yet.
                     * @default []
                     */
                    packs?: string[];
                    /**
                     * @description Datastore keys of the system scope, such as `db.*`.
                     * @default []
                     */
                    keys?: string[];
                    /**
                     * @description URLs of webhooks, such as `db/*`.
                     * @default []
                     */
                    webhooks?: string[];
                    /**
                     * @description Pools that the team may use.
                     * @default []
                     */
                    pools?: string[];
                    /** @description Registered hosts that the team's actions may use: `host:NAME` or `group:NAME`. */
                    hosts?: string[];
                    /**
                     * @description Actions of packs without a team that the team may run, such as `core.http` or `slack.*`.
                     * @default []
                     */
                    uses?: string[];
                    /**
                     * @description The teams that may run an action of this team, by the action's ref; `*` for all teams.
                     * @default {}
                     */
                    offers?: {
                        [key: string]: string[];
                    };
                    /** @description Operating-system user that runs the team's code. */
                    os_user?: string | null;
                    /**
                     * @description Members who deploy, configure and edit.
                     * @default []
                     */
                    maintainers?: string[];
                    /**
                     * @description Members who run, approve, mute and cancel.
                     * @default []
                     */
                    operators?: string[];
                    /**
                     * @description Members who only read.
                     * @default []
                     */
                    viewers?: string[];
                };
            };
        };
        responses: {
            /** @description Create or replace a team. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Team"];
                };
            };
        };
    };
    delete_teams_name: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a team. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_timers: {
        parameters: {
            query?: {
                /** @description Ref of the trigger type, such as `core.st2.CronTimer`. */
                timer_type?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List timers. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Timer"][];
                };
            };
        };
    };
    get_timers_ref: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a timer. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Timer"];
                };
            };
        };
    };
    get_traces: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                trace_tag?: string;
                /** @description Id of an execution in the trace. */
                execution?: string;
                /** @description Id of a rule in the trace. */
                rule?: string;
                /** @description Id of a trigger instance in the trace. */
                trigger_instance?: string;
                /** @description With any value, the oldest trace comes first. */
                sort_asc?: string;
                /** @description Has no effect: the newest trace comes first by default. */
                sort_desc?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List traces. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trace"][];
                };
            };
        };
    };
    get_traces_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a trace. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trace"];
                };
            };
        };
    };
    get_triggerinstances: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by trigger, timestamp_gt, timestamp_lt. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
                /** @description Ref of the trigger. */
                trigger?: string;
                /** @description Ref of the trigger's type. */
                trigger_type?: string;
                /** @description One or more statuses, separated by commas. */
                status?: string;
                /** @description Only those that occurred after this time. */
                timestamp_gt?: string;
                /** @description Only those that occurred before this time. */
                timestamp_lt?: string;
                /** @description Id of the entry after which the list continues. */
                after?: string;
                /** @description `row` for the short form. */
                view?: string;
                /** @description With `view=row`, only those with this text in their payload, in any case. */
                contains?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List trigger instances. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerInstanceEntry"][];
                };
            };
        };
    };
    post_triggerinstances: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the trigger. */
                    trigger: string;
                    /** @description Has to fit the payload schema of the trigger's type. */
                    payload?: {
                        [key: string]: unknown;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Send a test event. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerInstance"];
                };
            };
        };
    };
    get_triggerinstances_id: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a trigger instance. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerInstance"];
                };
            };
        };
    };
    post_triggerinstances_id_re_emit: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Re-emit a trigger instance. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["ReEmittedTriggerInstance"];
                };
            };
        };
    };
    get_triggers: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List all triggers. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"][];
                };
            };
        };
    };
    post_triggers: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the trigger type. */
                    type: string;
                    /** @description A UUID by default. */
                    name?: string | null;
                    /** @description The pack of the trigger type by default. */
                    pack?: string | null;
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    description?: string | null;
                    /** @description Ignored. */
                    id?: string | null;
                    /** @description Ignored. */
                    ref?: string | null;
                    /** @description Ignored. */
                    uid?: string | null;
                };
            };
        };
        responses: {
            /** @description Create a trigger. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"];
                };
            };
        };
    };
    get_triggers_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a trigger. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"];
                };
            };
        };
    };
    put_triggers_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the trigger type. */
                    type: string;
                    /** @description A UUID by default. */
                    name?: string | null;
                    /** @description The pack of the trigger type by default. */
                    pack?: string | null;
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                    description?: string | null;
                    /** @description Ignored. */
                    id?: string | null;
                    /** @description Ignored. */
                    ref?: string | null;
                    /** @description Ignored. */
                    uid?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace a trigger. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"];
                };
            };
        };
    };
    delete_triggers_id: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a trigger. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_triggertypes: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                /** @description Sort by pack, name. Prefix a name with `-` to reverse the order. */
                sort?: string[];
                pack?: string;
                /** @description One or more names, separated by commas. */
                name?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List trigger types. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerType"][];
                };
            };
        };
    };
    post_triggertypes: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    payload_schema?: Record<string, unknown> | null;
                    parameters_schema?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create a trigger type. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerType"];
                };
            };
        };
    };
    get_triggertypes_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a trigger type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerType"];
                };
            };
        };
    };
    put_triggertypes_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    name: string;
                    pack?: string | null;
                    description?: string | null;
                    payload_schema?: Record<string, unknown> | null;
                    parameters_schema?: Record<string, unknown> | null;
                    tags?: {
                        name: string;
                        value: string;
                    }[] | null;
                    id?: string | null;
                    uid?: string | null;
                    ref?: string | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace a trigger type. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TriggerType"];
                };
            };
        };
    };
    delete_triggertypes_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a trigger type. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_upgrade_review: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the content that changes between releases affect. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UpgradeReview"];
                };
            };
        };
    };
    get_user: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the current user. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["CurrentUser"];
                };
            };
        };
    };
    post_user_may: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description At most 500. */
                    checks: {
                        /** @description Name of the permission, such as `action_execute`. */
                        permission: string;
                        /**
                         * @description Uid of the resource, such as `action:core:local`; for executions and inquiries that of the action. Absent for
                         *     global permissions.
                         */
                        uid?: string | null;
                    }[];
                };
            };
        };
        responses: {
            /** @description Check the current user's permissions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["OwnPermissions"];
                };
            };
        };
    };
    get_user_overview: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get what the current user may run, has run, and may answer. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserOverview"];
                };
            };
        };
    };
    put_user_password: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description A password or token. */
                    current_password: string;
                    /** @description At least 12 characters, and at most 72 bytes. */
                    password: string;
                };
            };
        };
        responses: {
            /** @description Change the current user's password. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_users: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List users with their roles. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["User"][];
                };
            };
        };
    };
    post_users: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Up to 64 lowercase letters, digits and `._@-`. No other identity may have or have had it. */
                    name: string;
                    /** @description Without it, the response has a link with which the person sets one. */
                    password?: string | null;
                };
            };
        };
        responses: {
            /** @description Add a user. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["AddedUser"];
                };
            };
        };
    };
    delete_users_name: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Remove a user. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_users_name_account: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a user's source and status. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserAccount"];
                };
            };
        };
    };
    put_users_name_account: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description `false` ends the user's sessions, and rejects the user's logins and API keys. */
                    enabled: boolean;
                };
            };
        };
        responses: {
            /** @description Disable or enable a user. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserAccount"];
                };
            };
        };
    };
    post_users_name_may: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description At most 500. */
                    checks: {
                        /** @description Name of the permission, such as `action_execute`. */
                        permission: string;
                        /**
                         * @description Uid of the resource, such as `action:core:local`; for executions and inquiries that of the action. Absent for
                         *     global permissions.
                         */
                        uid?: string | null;
                    }[];
                };
            };
        };
        responses: {
            /** @description Check a user's permissions and the roles that grant them. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PermissionDecision"][];
                };
            };
        };
    };
    put_users_name_password: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description At least 12 characters, and at most 72 bytes. */
                    password: string;
                };
            };
        };
        responses: {
            /** @description Set a user's password. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_users_name_password_link: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Create a single-use link that sets a user's password. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasswordLink"];
                };
            };
        };
    };
    get_users_name_sessions: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List a user's sessions. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["UserSession"][];
                };
            };
        };
    };
    delete_users_name_sessions_id: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description End a session. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_webhookrejections_url: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                url: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the latest rejected deliveries of a webhook. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RejectedDelivery"][];
                };
            };
        };
    };
    get_webhooks: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List webhooks. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"][];
                };
            };
        };
    };
    get_webhooks_url: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                url: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a webhook. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Trigger"];
                };
            };
        };
    };
    post_webhooks_hook: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path: {
                /** @description Here: hook. */
                url: string;
            };
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": unknown;
            };
        };
        responses: {
            /** @description Send an event to a webhook. */
            202: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": unknown;
                };
            };
        };
    };
    get_webhooksettings: {
        parameters: {
            query?: {
                /** @description Page size; -1 for all entries. */
                limit?: number;
                /** @description Number of entries to skip. */
                offset?: number;
                /** @description Attributes to include. */
                include_attributes?: string[];
                /** @description Attributes to exclude. */
                exclude_attributes?: string[];
                /** @description Up to 100 comma-separated ids, or an id prefix followed by `*`. */
                id?: string;
                pack?: string;
                url?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description List the settings of webhooks. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WebhookSettings"][];
                };
            };
        };
    };
    post_webhooksettings: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    id?: string | null;
                    ref?: string | null;
                    pack?: string | null;
                    name: string;
                    description?: string | null;
                    enabled?: boolean | null;
                    url: string;
                    /** @enum {string} */
                    sender: "github" | "gitlab" | "slack" | "stripe" | "grafana" | "standard" | "hmac" | "any";
                    /** @enum {string|null} */
                    response?: "echo" | "empty" | null;
                    secret_keys?: string[] | null;
                    signature?: {
                        header?: string | null;
                        /** @enum {string|null} */
                        algorithm?: "sha1" | "sha256" | "sha512" | null;
                        /** @enum {string|null} */
                        encoding?: "hex" | "base64" | null;
                        /** @enum {string|null} */
                        key_encoding?: "hex" | "base64" | null;
                        prefix?: string | null;
                        timestamp_header?: string | null;
                        signed_text?: string | null;
                        id_header?: string | null;
                    } | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Create a webhook's settings. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WebhookSettings"];
                };
            };
        };
    };
    get_webhooksettings_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The client's cached `ETag`: 304 if it is unchanged. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get a webhook's settings. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WebhookSettings"];
                };
            };
        };
    };
    put_webhooksettings_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    id?: string | null;
                    ref?: string | null;
                    pack?: string | null;
                    name: string;
                    description?: string | null;
                    enabled?: boolean | null;
                    url: string;
                    /** @enum {string} */
                    sender: "github" | "gitlab" | "slack" | "stripe" | "grafana" | "standard" | "hmac" | "any";
                    /** @enum {string|null} */
                    response?: "echo" | "empty" | null;
                    secret_keys?: string[] | null;
                    signature?: {
                        header?: string | null;
                        /** @enum {string|null} */
                        algorithm?: "sha1" | "sha256" | "sha512" | null;
                        /** @enum {string|null} */
                        encoding?: "hex" | "base64" | null;
                        /** @enum {string|null} */
                        key_encoding?: "hex" | "base64" | null;
                        prefix?: string | null;
                        timestamp_header?: string | null;
                        signed_text?: string | null;
                        id_header?: string | null;
                    } | null;
                    metadata_file?: string | null;
                };
            };
        };
        responses: {
            /** @description Replace a webhook's settings. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WebhookSettings"];
                };
            };
        };
    };
    delete_webhooksettings_ref: {
        parameters: {
            query?: never;
            header?: {
                /** @description The expected `ETag`: 412 if the resource has changed. */
                "If-Match"?: string;
                /** @description `*`: 412 if the resource exists. */
                "If-None-Match"?: string;
            };
            path: {
                ref: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Delete a webhook's settings. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_workflows_inspect: {
        parameters: {
            query?: {
                /** @description Also returns likely mistakes in an Orquesta workflow, with the severity `warning`. */
                warnings?: boolean;
                /** @description The pack by whose edition the warnings are judged. */
                pack?: string;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "text/plain": string;
            };
        };
        responses: {
            /** @description Check a workflow definition for errors. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WorkflowFault"][];
                };
            };
        };
    };
    post_workflows_test: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of an Orquesta workflow's action. */
                    action: string;
                    /** @description Text of a definition to test instead of the saved one. */
                    definition?: string | null;
                };
            };
        };
        responses: {
            /** @description Run a workflow's tests. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["WorkflowTestReport"];
                };
            };
        };
    };
    post_workflows_try: {
        parameters: {
            query?: {
                /** @description Show secrets in plaintext. Has no effect unless the caller is an administrator. */
                show_secrets?: boolean;
            };
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description Ref of the workflow's action. */
                    action: string;
                    /** @description Text of the definition. */
                    definition: string;
                    parameters?: {
                        [key: string]: unknown;
                    } | null;
                };
            };
        };
        responses: {
            /** @description Run an unsaved workflow. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Execution"];
                };
            };
        };
    };
    post_auth_password_link_check: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description A password or token. */
                    token: string;
                };
            };
        };
        responses: {
            /** @description Check a password link without using it up. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasswordLinkOwner"];
                };
            };
        };
    };
    post_auth_password_link_redeem: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody: {
            content: {
                "application/json": {
                    /** @description A password or token. */
                    token: string;
                    /** @description At least 12 characters, and at most 72 bytes. */
                    password: string;
                };
            };
        };
        responses: {
            /** @description Set a password with a single-use link. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["PasswordLinkOwner"];
                };
            };
        };
    };
    get_auth_session: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Get the browser's session and the available sign-in methods. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BrowserSession"];
                };
            };
        };
    };
    put_auth_session: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Extend a browser's session. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BrowserSession"];
                };
            };
        };
    };
    post_auth_session: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Sign a browser in with a password. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["BrowserSession"];
                };
            };
        };
    };
    delete_auth_session: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description End a browser's session. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    get_auth_sso: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Check whether single sign-on is enabled. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["SsoStatus"];
                };
            };
        };
    };
    get_auth_sso_callback: {
        parameters: {
            query?: {
                state?: string;
                /** @description Authorization code. */
                code?: string;
                error?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description OpenID Connect callback. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "*/*": unknown;
                };
            };
        };
    };
    get_auth_sso_request: {
        parameters: {
            query?: {
                /** @description Set only the session cookie, and not the one that StackStorm's web UI reads. */
                session_only?: boolean;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Redirect a browser to the identity provider. */
            307: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    post_auth_tokens: {
        parameters: {
            query?: never;
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /**
                     * Format: uint64
                     * @description Seconds until the token expires; by default the maximum.
                     */
                    ttl?: number | null;
                    /** @description The user for whom a service account requests the token. */
                    user?: string | null;
                    /** @description Like `user`, but the user's nickname at `nickname_origin`. */
                    impersonate_user?: string | null;
                    /** @description The service at which the user has the nickname, such as `slack`. */
                    nickname_origin?: string | null;
                };
            };
        };
        responses: {
            /** @description Log in and get a token. */
            201: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["Token"];
                };
            };
        };
    };
    post_auth_tokens_validate: {
        parameters: {
            query?: never;
            header?: {
                /** @description Identifies the request, so that repeating it takes effect only once. */
                "Idempotency-Key"?: string;
            };
            path?: never;
            cookie?: never;
        };
        requestBody?: {
            content: {
                "application/json": {
                    /** @description 400 if it is absent or empty. */
                    token?: string | null;
                };
            };
        };
        responses: {
            /** @description Validate a token. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["TokenValidation"];
                };
            };
        };
    };
    delete_auth_tokens_token: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                token: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Revoke a token. */
            204: {
                headers: {
                    [name: string]: unknown;
                };
                content?: never;
            };
        };
    };
    delete_auth_users_name_tokens: {
        parameters: {
            query?: never;
            header?: never;
            path: {
                name: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description End all sessions of a user. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "application/json": components["schemas"]["RevokedTokens"];
                };
            };
        };
    };
    get_stream_executions_id_output: {
        parameters: {
            query?: {
                /** @description `stdout`, `stderr`, `output`, or by default `all`. */
                output_type?: string;
                /** @description Merge the output of all descendants with the execution's own, by time. */
                below?: boolean;
                /** @description Begin with this many of the last lines, at most 10,000. With `below`, 500 by default. */
                tail?: number;
            };
            header?: never;
            path: {
                id: string;
            };
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Stream an execution's output. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
    get_stream_stream: {
        parameters: {
            query?: {
                /** @description Names of events, with shell wildcards. By default announcements, and the events of executions and live actions. */
                events?: string[];
                /** @description Only events about executions of these actions. */
                action_refs?: string[];
                /** @description Only events about these executions. */
                execution_ids?: string[];
                /** @description Name of the event that ends the stream once `end_execution_id` has completed. */
                end_event?: string;
                end_execution_id?: string;
                /** @description Send an id with each event, with which a client can resume. */
                ids?: boolean;
                /** @description Id of the last event received, for clients that can't send the header `Last-Event-ID`. */
                last_event_id?: string;
                /** @description `row` for short rows instead of executions. */
                view?: string;
                /** @description Send events in batches at this interval, such as `250ms`, and of each execution only the latest. */
                every?: string;
            };
            header?: never;
            path?: never;
            cookie?: never;
        };
        requestBody?: never;
        responses: {
            /** @description Stream events. */
            200: {
                headers: {
                    [name: string]: unknown;
                };
                content: {
                    "text/event-stream": string;
                };
            };
        };
    };
}
