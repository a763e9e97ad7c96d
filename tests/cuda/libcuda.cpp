// A stand-in for libcuda.so.1. It keeps the driver's documented rules, reads the images of a real
// NVRTC, and runs the host build of their kernels. README.md lists its settings.
//
// Work on a stream is done as late as the driver may do it: when somebody waits for the stream.
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <functional>
#include <mutex>
#include <vector>

#include "image.h"

typedef unsigned long long u64;

// Of kernels/host.cpp.
struct HostLaunch {
    unsigned grid_x, grid_y, shared_bytes, order;
};
extern "C" int host_launch(const char* name, const char* element, const HostLaunch* launch, const void* args);

enum Result {
    SUCCESS = 0,
    INVALID_VALUE = 1,
    OUT_OF_MEMORY = 2,
    NOT_INITIALIZED = 3,
    DEVICE_UNAVAILABLE = 46,
    INVALID_DEVICE = 101,
    INVALID_IMAGE = 200,
    INVALID_CONTEXT = 201,
    NO_BINARY_FOR_GPU = 209,
    UNSUPPORTED_PTX_VERSION = 222,
    INVALID_HANDLE = 400,
    NOT_FOUND = 500,
    LAUNCH_FAILED = 719,
};

// The limits of compute capability 8.6.
const unsigned SHARED_BYTES_PLAIN = 48 * 1024, SHARED_BYTES_MAX = 99 * 1024, GRID_Y_MAX = 65535;
const u64 MEMORY_BYTES = 8ull << 30, PAGE_BYTES = 2 << 20;

// A device, which is also the handle of its primary context.
struct Device {
    int number = 0, capability = 0, retained = 0;
    bool is_busy = false;
    unsigned flags = 0;
    u64 used_bytes = 0;
    // An error in a kernel stays with its context.
    std::atomic<Result> failure{SUCCESS};
};

struct Allocation {
    Device* device;
    u64 bytes;
    char* mapping;
    u64 mapped_bytes;
};

struct Stream {
    std::deque<std::function<void()>> waiting;
    // Held while its work is done.
    std::mutex working;
};

struct Function {
    std::string name, element;
    Kernel kernel;
    unsigned dynamic_shared_max;
};

namespace {

// Guards all of these. It is not held while a kernel runs.
std::mutex state;
std::deque<Device> devices;
std::map<u64, Allocation> allocations;
// The context of every stream, module and function.
std::map<const void*, Device*> owners;
unsigned launches = 0;

thread_local Device* current = nullptr;

std::string setting(const char* name, const char* otherwise) {
    const char* value = std::getenv(name);
    return value ? value : otherwise;
}

std::string in_folder(const std::string& name) { return setting("STAND_IN_FOLDER", ".") + "/" + name; }
bool is_there(const std::string& name) { return access(in_folder(name).c_str(), F_OK) == 0; }

template <class... Words> void note(const Words&... words) {
    std::ostringstream line;
    ((line << words << ' '), ...) << '\n';
    std::ofstream(in_folder("calls"), std::ios::app) << line.str();
}

// Refuses a call that no correct program makes.
#define RULE(holds, result) \
    if (!(holds)) return note("broken", __func__, #holds), result

#define ON_DEVICE(number) \
    std::unique_lock lock(state); \
    RULE(!devices.empty(), NOT_INITIALIZED); \
    RULE(number >= 0 && number < (int)devices.size(), INVALID_DEVICE); \
    [[maybe_unused]] Device& device = devices[number]

#define IN_CONTEXT() \
    std::unique_lock lock(state); \
    RULE(current != nullptr && current->retained > 0, INVALID_CONTEXT); \
    if (current->failure != SUCCESS) return current->failure

template <class T> T* own(T* handle) { return owners[handle] = current, handle; }
bool is_own(const void* handle) { return owners.count(handle) && owners[handle] == current; }
u64 whole(u64 bytes, u64 unit) { return (bytes + unit - 1) / unit * unit; }

// The device that has all of these bytes in one allocation.
Device* holder(u64 address, u64 bytes) {
    auto after = allocations.upper_bound(address);
    if (after == allocations.begin()) return nullptr;
    auto& [start, allocation] = *--after;
    return address - start < allocation.bytes && bytes <= allocation.bytes - (address - start) ? allocation.device : nullptr;
}

} // namespace

extern "C" {

Result cuInit(unsigned flags) {
    std::unique_lock lock(state);
    RULE(flags == 0, INVALID_VALUE);
    if (!devices.empty()) return SUCCESS;
    // Every launch takes 21 MiB of stacks. Fetching them from the system each time costs most.
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    std::istringstream all(setting("STAND_IN_DEVICES", "86"));
    for (std::string one; all >> one;) {
        Device& device = devices.emplace_back();
        device.number = devices.size() - 1;
        std::sscanf(one.c_str(), "%d,used=%llu", &device.capability, &device.used_bytes);
        device.is_busy = one.find(",busy") != std::string::npos;
    }
    return SUCCESS;
}

Result cuGetErrorString(Result, const char** text) { return *text = "says the stand-in", SUCCESS; }

Result cuDeviceGetCount(int* count) {
    ON_DEVICE(0);
    return *count = devices.size(), SUCCESS;
}

Result cuDeviceGet(int* handle, int number) {
    ON_DEVICE(number);
    return *handle = number, SUCCESS;
}

Result cuDeviceGetName(char* name, int bytes, int number) {
    ON_DEVICE(number);
    return std::snprintf(name, bytes, "Stand-in %d", number), SUCCESS;
}

Result cuDeviceGetPCIBusId(char* address, int bytes, int number) {
    ON_DEVICE(number);
    return std::snprintf(address, bytes, "0000:%02X:00.0", 0x10 + number), SUCCESS;
}

Result cuDeviceTotalMem_v2(size_t* bytes, int number) {
    ON_DEVICE(number);
    return *bytes = MEMORY_BYTES, SUCCESS;
}

Result cuDeviceGetAttribute(int* value, int attribute, int number) {
    ON_DEVICE(number);
    const std::map<int, int> known = {
        {16, std::stoi(setting("STAND_IN_MULTIPROCESSORS", "2"))},
        {75, device.capability / 10},
        {76, device.capability % 10},
        {97, SHARED_BYTES_MAX},
    };
    RULE(known.count(attribute), INVALID_VALUE);
    return *value = known.at(attribute), SUCCESS;
}

Result cuDevicePrimaryCtxSetFlags_v2(int number, unsigned flags) {
    ON_DEVICE(number);
    unsigned scheduling = flags & 7;
    RULE((scheduling & (scheduling - 1)) == 0, INVALID_VALUE);
    return device.flags = flags, SUCCESS;
}

Result cuDevicePrimaryCtxRetain(Device** context, int number) {
    ON_DEVICE(number);
    note("retain", number, device.flags);
    if (device.is_busy) return DEVICE_UNAVAILABLE;
    device.retained++;
    return *context = &device, SUCCESS;
}

Result cuDevicePrimaryCtxRelease_v2(int number) {
    ON_DEVICE(number);
    RULE(device.retained > 0, INVALID_CONTEXT);
    note("release", number);
    return device.retained--, SUCCESS;
}

Result cuCtxSetCurrent(Device* context) {
    std::unique_lock lock(state);
    RULE(context == nullptr || context->retained > 0, INVALID_CONTEXT);
    return current = context, SUCCESS;
}

Result cuMemGetInfo_v2(size_t* free, size_t* total) {
    IN_CONTEXT();
    return *free = MEMORY_BYTES - current->used_bytes, *total = MEMORY_BYTES, SUCCESS;
}

// The memory is full of garbage, and ends at a page that a kernel cannot touch and live.
Result cuMemAlloc_v2(u64* address, size_t bytes) {
    IN_CONTEXT();
    RULE(bytes > 0, INVALID_VALUE);
    note("allocate", current->number, bytes);
    if (whole(bytes, PAGE_BYTES) > MEMORY_BYTES - current->used_bytes) return OUT_OF_MEMORY;
    u64 guard = sysconf(_SC_PAGESIZE), usable = whole(bytes, guard);
    char* mapping = (char*)mmap(nullptr, usable + guard, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (mapping == MAP_FAILED) return OUT_OF_MEMORY;
    mprotect(mapping + usable, guard, PROT_NONE);
    std::memset(mapping, 0xa5, usable);
    *address = (u64)mapping + usable - whole(bytes, 256);
    allocations[*address] = {current, bytes, mapping, usable + guard};
    return current->used_bytes += whole(bytes, PAGE_BYTES), SUCCESS;
}

Result cuMemFree_v2(u64 address) {
    IN_CONTEXT();
    RULE(allocations.count(address) && holder(address, 1) == current, INVALID_VALUE);
    Allocation freed = allocations.extract(address).mapped();
    munmap(freed.mapping, freed.mapped_bytes);
    return current->used_bytes -= whole(freed.bytes, PAGE_BYTES), SUCCESS;
}

Result cuStreamCreate(Stream** stream, unsigned) {
    IN_CONTEXT();
    return *stream = own(new Stream), SUCCESS;
}

Result cuStreamSynchronize(Stream* stream) {
    IN_CONTEXT();
    RULE(is_own(stream), INVALID_HANDLE);
    lock.unlock();
    std::unique_lock working(stream->working);
    lock.lock();
    auto waiting = std::move(stream->waiting);
    stream->waiting.clear();
    lock.unlock();
    for (auto& work : waiting)
        if (current->failure == SUCCESS) work();
    return current->failure;
}

Result cuStreamDestroy_v2(Stream* stream) {
    if (Result result = cuStreamSynchronize(stream)) return result;
    IN_CONTEXT();
    owners.erase(stream);
    return delete stream, SUCCESS;
}

Result cuMemcpyHtoDAsync_v2(u64 to, const void* from, size_t bytes, Stream* stream) {
    IN_CONTEXT();
    RULE(is_own(stream), INVALID_HANDLE);
    RULE(bytes == 0 || holder(to, bytes) == current, INVALID_VALUE);
    return stream->waiting.push_back([=] { std::memcpy((void*)to, from, bytes); }), SUCCESS;
}

Result cuMemcpyDtoHAsync_v2(void* to, u64 from, size_t bytes, Stream* stream) {
    IN_CONTEXT();
    RULE(is_own(stream), INVALID_HANDLE);
    RULE(bytes == 0 || holder(from, bytes) == current, INVALID_VALUE);
    return stream->waiting.push_back([=] { std::memcpy(to, (void*)from, bytes); }), SUCCESS;
}

Result cuModuleLoadData(Image** module, const char* bytes) {
    Image image = read_image(bytes);
    RULE(image.capability > 0 && !image.kernels.empty(), INVALID_IMAGE);
    std::string hold = "hold-" + image.kernels.rbegin()->first + "-" + image.element;
    if (is_there(hold)) note(hold);
    while (is_there(hold)) usleep(1000);
    IN_CONTEXT();
    // PTX serves all later devices, and machine code only those of its own major version.
    bool is_related = image.is_ptx || image.capability / 10 == current->capability / 10;
    if (!is_related || image.capability > current->capability) return NO_BINARY_FOR_GPU;
    if (image.cuda > std::stoi(setting("STAND_IN_CUDA", "13"))) return image.is_ptx ? UNSUPPORTED_PTX_VERSION : INVALID_IMAGE;
    note("load", current->number, image.is_ptx ? "ptx" : "cubin");
    return *module = own(new Image(image)), SUCCESS;
}

Result cuModuleGetFunction(Function** function, Image* module, const char* name) {
    IN_CONTEXT();
    RULE(is_own(module), INVALID_HANDLE);
    RULE(module->kernels.count(name), NOT_FOUND);
    Kernel kernel = module->kernels[name];
    return *function = own(new Function{name, module->element, kernel, SHARED_BYTES_PLAIN - kernel.static_shared_bytes}), SUCCESS;
}

Result cuFuncSetAttribute(Function* function, int attribute, int bytes) {
    const int MAX_DYNAMIC_SHARED_SIZE_BYTES = 8;
    IN_CONTEXT();
    RULE(is_own(function), INVALID_HANDLE);
    RULE(attribute == MAX_DYNAMIC_SHARED_SIZE_BYTES, INVALID_VALUE);
    RULE(bytes >= 0 && bytes + function->kernel.static_shared_bytes <= SHARED_BYTES_MAX, INVALID_VALUE);
    return function->dynamic_shared_max = bytes, SUCCESS;
}

Result cuLaunchKernel(Function* function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y,
                      unsigned block_z, unsigned shared_bytes, Stream* stream, void** parameters, void** extra) {
    IN_CONTEXT();
    RULE(is_own(function) && is_own(stream), INVALID_HANDLE);
    RULE(grid_x > 0 && grid_x < 1u << 31 && grid_y > 0 && grid_y <= GRID_Y_MAX, INVALID_VALUE);
    RULE(shared_bytes <= function->dynamic_shared_max, INVALID_VALUE);
    // The host build knows only blocks of the size that their launch bounds name.
    RULE(block_x == function->kernel.threads_max && block_y == 1 && block_z == 1 && grid_z == 1, INVALID_VALUE);
    RULE(parameters != nullptr && extra == nullptr, INVALID_VALUE);
    std::vector<u64> arguments(whole(function->kernel.argument_bytes, 8) / 8);
    std::memcpy(arguments.data(), parameters[0], function->kernel.argument_bytes);
    for (u64 word : arguments) RULE(holder(word, 1) == nullptr || holder(word, 1) == current, INVALID_VALUE);
    HostLaunch launch = {grid_x, grid_y, shared_bytes, launches++ % 3};
    stream->waiting.push_back([=] {
        if (is_there("slow-" + function->name + "-" + function->element)) sleep(1);
        if (is_there("fail")) {
            current->failure = LAUNCH_FAILED;
        } else if (host_launch(function->name.c_str(), function->element.c_str(), &launch, arguments.data()) != 0) {
            note("broken", "the host build lacks", function->name, function->element);
            current->failure = LAUNCH_FAILED;
        } else {
            note("run", current->number, function->name, function->element);
        }
    });
    return SUCCESS;
}

} // extern "C"
