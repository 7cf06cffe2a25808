import{b as a}from"./chunk-2DRMOOZT.js";import"./chunk-FGQ2DWMM.js";import"./chunk-SEXN4XWN.js";export{a as notificationsOf};
