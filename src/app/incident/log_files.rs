//! Loads a log from a folder or files that the user picks or drops. Only files that belong to a metadata log are read.

use crate::app::act::{Act, IncidentAct};
use crate::app::browser::fetch;
use js_sys::{Array, Promise, Reflect, Uint8Array};
use kafka_playground::incident::InputFile;
use kafka_playground::incident::source::select_metadata_files;
use std::rc::Rc;
use wasm_bindgen::{JsCast, JsValue};
use wasm_bindgen_futures::{JsFuture, spawn_local};
use web_sys::{DataTransfer, FileList, FileSystemDirectoryEntry, FileSystemEntry, FileSystemFileEntry};
use yew::Callback;

/// The maximum number of files to visit in a dropped folder. No metadata log has this many, but the user might drop a whole disk.
const MAX_FILES: usize = 100_000;

type FileWithPath = (String, web_sys::File);

/// Returns the files chosen in a file input, with their paths relative to the chosen folder.
pub(crate) fn files_with_paths(list: &FileList) -> Vec<FileWithPath> {
    let path = |file: &web_sys::File| {
        let path = Reflect::get(file, &"webkitRelativePath".into()).ok().and_then(|path| path.as_string());
        path.filter(|path| !path.is_empty()).unwrap_or_else(|| file.name())
    };
    (0..list.length()).filter_map(|at| list.get(at)).map(|file| (path(&file), file)).collect()
}

/// Starts reading the dropped items if they are a folder or log files. Returns false otherwise.
pub(crate) fn read_dropped(dropped: &DataTransfer, on: &Callback<Act>) -> bool {
    let is_log = |path: &str| path.ends_with(".log") || path.ends_with(".checkpoint");
    let items = dropped.items();
    let entries: Vec<FileSystemEntry> = (0..items.length()).filter_map(|at| items.get(at)?.webkit_get_as_entry().ok()?).collect();
    // Folders are accessible only as `FileSystemEntry` objects. A drop that a script synthesized has none, so fall back to plain files.
    let files = dropped.files().map(|list| files_with_paths(&list)).unwrap_or_default();
    if entries.iter().any(|entry| entry.is_directory() || is_log(&entry.name())) {
        read_entries(entries, on.clone());
    } else if files.iter().any(|(path, _)| is_log(path)) {
        read("__cluster_metadata-0".to_owned(), files, on.clone());
    } else {
        return false;
    }
    true
}

fn read_entries(entries: Vec<FileSystemEntry>, on: Callback<Act>) {
    spawn_local(async move {
        let name = entries.first().map(FileSystemEntry::name).unwrap_or_default();
        let (mut left, mut files) = (entries, Vec::new());
        while let Some(entry) = left.pop() {
            if entry.is_directory() {
                left.extend(list_directory(entry.unchecked_into()).await);
            } else if let Some(file) = file(entry.unchecked_ref()).await {
                files.push((entry.full_path(), file));
            }
            if files.len() + left.len() > MAX_FILES {
                break;
            }
        }
        read(name, files, on);
    });
}

async fn list_directory(folder: FileSystemDirectoryEntry) -> Vec<FileSystemEntry> {
    let (reader, mut found) = (folder.create_reader(), Vec::new());
    // The browser returns 100 entries per call, and an empty list at the end.
    loop {
        let more = Promise::new(&mut |done, failed| _ = reader.read_entries_with_callback_and_callback(&done, &failed));
        let entries = JsFuture::from(more).await.map(|more| Array::from(&more)).unwrap_or_default();
        if entries.length() == 0 || found.len() > MAX_FILES {
            return found;
        }
        found.extend(entries.iter().map(JsValue::unchecked_into));
    }
}

async fn file(entry: &FileSystemFileEntry) -> Option<web_sys::File> {
    let file = Promise::new(&mut |done, failed| entry.file_with_callback_and_callback(&done, &failed));
    JsFuture::from(file).await.ok()?.dyn_into().ok()
}

/// Reads the files of a metadata log into memory and emits them with the name of their folder.
pub(crate) fn read(name: String, files: Vec<FileWithPath>, on: Callback<Act>) {
    spawn_local(async move {
        let paths: Vec<String> = files.iter().map(|(path, _)| path.clone()).collect();
        let mut read = Vec::new();
        for ((path, file), is_of_log) in files.into_iter().zip(select_metadata_files(&paths)) {
            if is_of_log && let Ok(buffer) = JsFuture::from(file.array_buffer()).await {
                read.push(InputFile { path, data: Uint8Array::new(&buffer).to_vec() });
            }
        }
        on.emit(Act::Incident(IncidentAct::Read(name.into(), Rc::new(read))));
    });
}

/// Fetches a sample log from the site.
pub(crate) fn fetch_sample(name: &'static str, on: Callback<Act>) {
    spawn_local(async move {
        let read = |data| IncidentAct::Read(name.into(), Rc::new(vec![InputFile { path: format!("{name}.log"), data }]));
        let data = fetch::bytes(&format!("samples/{name}.log")).await;
        on.emit(Act::Incident(data.map_or(IncidentAct::Unavailable, read)));
    });
}
