import{oa as r,pa as o}from"./chunk-M5N7LDHX.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
