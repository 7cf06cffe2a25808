import{a}from"./chunk-XYY4WGPU.js";import"./chunk-Z3F5RFLX.js";import"./chunk-YI6TCKRN.js";export{a as notificationsOf};
