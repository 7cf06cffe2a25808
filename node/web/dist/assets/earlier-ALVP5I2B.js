import{a,b}from"./chunk-TKSFGWWN.js";import"./chunk-GYMXDKE4.js";import"./chunk-JZCY6QFU.js";export{b as Earlier,a as Missed};
