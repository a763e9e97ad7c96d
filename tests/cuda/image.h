// What a driver reads from an image of NVRTC: its target, and what its kernels need.
#pragma once

#include <elf.h>

#include <cstdio>
#include <cstring>
#include <map>
#include <sstream>
#include <string>

struct Kernel {
    unsigned argument_bytes = 0, static_shared_bytes = 0, threads_max = 1024;
};

struct Image {
    bool is_ptx = false;
    // 86 for 8.6; 0 if this is no image.
    int capability = 0;
    // The major version of the CUDA that made it.
    int cuda = 0;
    // The macro ELEMENT of its source. NVRTC puts the file's name into internal symbols.
    std::string element;
    std::map<std::string, Kernel> kernels;
};

inline std::string element_in(const std::string& symbols) {
    for (std::string element : {"F32", "F16", "BF16", "I8", "U8"})
        if (symbols.find("_" + element + "_cu_") != std::string::npos) return element;
    return "";
}

inline Image read_ptx(const std::string& text) {
    Image image;
    image.is_ptx = true;
    image.element = element_in(text);
    Kernel outside, *kernel = &outside;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        char name[256];
        unsigned bytes;
        const char* at = line.c_str();
        // PTX 8 came with CUDA 12.
        if (std::sscanf(at, ".version %d", &image.cuda) == 1) image.cuda += 4;
        std::sscanf(at, ".target sm_%d", &image.capability);
        std::sscanf(at, ".maxntid %u", &kernel->threads_max);
        if (std::sscanf(at, ".visible .entry %255[^(]", name) == 1) kernel = &image.kernels[name];
        if (line.find("_param_0[") != std::string::npos && kernel->argument_bytes == 0)
            std::sscanf(at, " .param .align %*u .b8 %*[^[][%u]", &kernel->argument_bytes);
        if (std::sscanf(at, " .shared .align %*u .b8 %*[^[][%u]", &bytes) == 1 ||
            std::sscanf(at, " .shared .align %u", &bytes) == 1)
            kernel->static_shared_bytes += bytes;
    }
    return image;
}

// A section `.nv.info.KERNEL` is a row of attributes: a form, a kind, and two bytes that are
// the value or, in form 4, its length.
inline void read_attributes(const char* at, const char* end, Kernel& kernel) {
    const char THREADS_MAX = 0x05, ARGUMENT_BYTES = 0x19;
    while (at < end) {
        Elf64_Half value;
        std::memcpy(&value, at + 2, 2);
        if (at[1] == ARGUMENT_BYTES) kernel.argument_bytes = value;
        if (at[1] == THREADS_MAX) std::memcpy(&kernel.threads_max, at + 4, 4);
        at += 4 + (at[0] == 4 ? value : 0);
    }
}

// Machine code as the NVRTC of CUDA 12.0 writes it.
inline Image read_cubin(const char* bytes) {
    Image image;
    Elf64_Ehdr head;
    std::memcpy(&head, bytes, sizeof head);
    if (head.e_machine != EM_CUDA) return image;
    image.capability = head.e_flags & 0xff;
    image.cuda = head.e_version / 10;
    auto section = [&](int at) {
        Elf64_Shdr found;
        std::memcpy(&found, bytes + head.e_shoff + at * head.e_shentsize, sizeof found);
        return found;
    };
    const std::string INFO = ".nv.info.", SHARED = ".nv.shared.";
    for (int at = 0; at < head.e_shnum; at++) {
        Elf64_Shdr of = section(at);
        std::string name = bytes + section(head.e_shstrndx).sh_offset + of.sh_name;
        const char* start = bytes + of.sh_offset;
        if (name == ".strtab") image.element = element_in(std::string(start, of.sh_size));
        if (name.rfind(INFO, 0) == 0) read_attributes(start, start + of.sh_size, image.kernels[name.substr(INFO.size())]);
        if (name.rfind(SHARED, 0) == 0) image.kernels[name.substr(SHARED.size())].static_shared_bytes = of.sh_size;
    }
    return image;
}

inline Image read_image(const char* bytes) {
    return std::strncmp(bytes, ELFMAG, SELFMAG) == 0 ? read_cubin(bytes) : read_ptx(bytes);
}
