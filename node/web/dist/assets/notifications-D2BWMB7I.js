import{b as a}from"./chunk-H4QTFDQW.js";import"./chunk-KGVWB2N4.js";import"./chunk-2C3JAG64.js";export{a as notificationsOf};
