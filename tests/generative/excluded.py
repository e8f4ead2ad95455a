"""The calls that the tester does not make, by reason."""

EXCLUDED = {
    "it needs an account at Apple or Google": """ticket_apple_pass ticket_google_pass changed_passes drop_pass keep_pass
        pass_log pass_now""",
    "it needs an identity provider": "login_tokens",
    "it needs a signed link from an email": "returning_guest send_guests_code log_guest_in stop_mail stop_mail_page",
    "it needs a media server": "video_key check_video_key",
    "it opens a WebSocket": "connect connect_short watch_console",
    "the provider's mock makes it": "payment_webhook",
    "the deployed unit has no index": "unit_find find_unit_entities",
    "the tester reads it once, at the start": "openapi",
    "its reply is large, and has no state": "asyncapi",
    "`grid` makes it in an operator's step or in the audit": """confirm_clock raise_feature_level change_space
        deploy_unit fetch_snapshot partition_events owned_items records change_stage safeguards""",
    "it changes the grid's nodes or operators, which the fault drills do": """change_member set_replicas set_placement
        set_scale report_scale_driver rebuild release_reservation add_operator revoke_operator""",
    "it repairs damage that no step causes, or deletes data past the auditor": """change_outbox_job settle_messages
        resolve_halt discard_work resume_work change_entries set_space_limits change_unit edit_unit_entity
        resolve_unit_tasks set_unit_limits answer_unit_request unit_copy unit_entities unit_entity""",
    "the auditor cannot read archived entities; the recovery drill archives": "archive",
}
