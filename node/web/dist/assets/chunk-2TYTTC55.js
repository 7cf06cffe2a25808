import{oa as r,pa as o}from"./chunk-AXI4I5HF.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
